// A small value in each encoding of Redis's format, behind its code. Tests and the fuzzer damage
// them; tests/integration/rdb_test has those of real servers.
#pragma once

#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/rdb/writer.h"

namespace torc::rdb {

inline std::string value_of(Code code, std::initializer_list<std::string_view> strings,
                            std::string_view before = {}) {
  std::string value = static_cast<char>(code) + std::string(before);
  for (const std::string_view text : strings) append_string(value, text);
  return value;
}

inline std::string listpack_of(std::initializer_list<std::string_view> items) {
  ListpackWriter list;
  for (const std::string_view item : items) list.add(item);
  return list.whole();
}

// The version of Redis 8.12, which has all samples.
constexpr uint16_t kSampleVersion = 17;

inline std::string words_of(std::initializer_list<uint16_t> words) {
  std::string bytes;
  for (const uint16_t word : words) storage::append_fixed(bytes, word);
  return bytes;
}

inline std::string bitmap_of(uint64_t size, std::string_view packed) {
  std::string length;
  append_length(length, size);
  return value_of(Code::kBitmap, {packed}, length);
}

inline std::vector<std::string> sample_values() {
  using namespace std::string_literals;
  StreamWriter writer;
  writer.on_entry({1, 5}, {"f", "v"});
  writer.on_entry({70000, 0}, {"g", "w", "h", "x"});
  writer.on_head({.last_id = {70000, 0}});
  writer.on_group("group", {{1, 5}, 1});
  writer.on_pending("group", {1, 5}, {1000, 1, "ann"});
  std::string stream(1, code_of(ValueType::kStream));
  writer.append_to(stream);
  const std::string ziplist = "\x10\0\0\0\x0d\0\0\0\2\0\0\1a\3\xf8\xff"s;  // a, 7
  const std::string listpack = listpack_of({"a", "7", "b", "0.5"});
  return {value_of(Code::kString, {"text"}),
          "\0\xc1\x39\x30"s,             // 12345
          "\0\xc3\5\x15\0x\xe0\x0b\0"s,  // 21 times x
          value_of(Code::kList, {"a", "b"}, "\2"), value_of(Code::kSet, {"b", "a"}, "\2"),
          value_of(Code::kHash, {"f", "v", "g", "w"}, "\2"),
          value_of(Code::kSortedSet, {"m"}, "\1") + "\0\0\0\0\0\0\xf0\x3f"s,
          value_of(Code::kIntset, {"\2\0\0\0\2\0\0\0\xff\xff\5\0"s}),
          value_of(Code::kSortedSetZiplist, {ziplist}), value_of(Code::kHashZiplist, {ziplist}),
          value_of(Code::kListZiplists, {ziplist}, "\1"), value_of(Code::kHashListpack, {listpack}),
          value_of(Code::kSortedSetListpack, {listpack}),
          value_of(Code::kListListpacks, {listpack}, "\1\2"),
          value_of(Code::kSetListpack, {listpack}),
          value_of(Code::kHashListpackWithLifetimes, {listpack_of({"f", "v", "0"})}, "12345678"),
          value_of(Code::kHashListpackWithLifetimes, {listpack_of({"f", "v", "4102444800123"})},
                   "12345678"),
          value_of(Code::kHashWithTemplate, {"f", "g", "v", "w"}, "\1\2"),
          value_of(Code::kHashListpackWithTemplate, {listpack_of({"f"}), listpack_of({"3", "v"})},
                   "\0"s),
          value_of(Code::kSetWithLifetimes, {"a"}, "12345678\1\0"s),
          value_of(Code::kSetListpackWithLifetimes, {listpack_of({"a", "0"})}, "12345678"),
          // One bucket with one container, of the bits 1 and 9, and of the bits 2 to 20.
          bitmap_of(3, words_of({1, 0, 0, 0, 0, 0, 12346, 0, 1, 0, 0, 1, 16, 0, 1, 9})),
          bitmap_of(3, words_of({1, 0, 0, 0, 0, 0, 12347, 0}) + '\1' + words_of({0, 18, 1, 2, 18})),
          stream};
}

}  // namespace torc::rdb
