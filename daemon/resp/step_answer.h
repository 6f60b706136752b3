// Reads what a step of MGET, EXISTS or DEL has answered, which the Node writes in RESP. Pure.
#pragma once

#include <cassert>
#include <cstddef>
#include <string_view>

#include "daemon/input/number.h"

namespace torc::resp {

struct AnswerHeader {
  size_t number;  // the integer, or the length; 0 if there is none
  bool is_string;
  std::string_view rest;  // behind its line
};

inline AnswerHeader split_header(std::string_view answer) {
  const size_t end = answer.find('\r');
  assert(end != answer.npos);
  const auto number = input::to_number<size_t>(answer.substr(1, end - 1));
  return {number.value_or(0), answer.front() == '$' && number.has_value(), answer.substr(end + 2)};
}

// Of an array of strings and nulls.
inline size_t strings_in(std::string_view array) {
  size_t strings = 0;
  while (!array.empty()) {
    const AnswerHeader header = split_header(array);
    strings += header.is_string ? 1 : 0;
    array = header.rest.substr(header.is_string ? header.number + 2 : 0);
  }
  return strings;
}

}  // namespace torc::resp
