// Arguments: the words of a command, as views, and how they are packed into a step. Pure.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace torc::node {

// The arguments of one request, the command's name first: views into the bytes they were found in.
class Arguments {
 public:
  struct Span {
    size_t offset;
    size_t size;
  };
  Arguments(std::string_view bytes, std::span<const Span> spans) : bytes_(bytes), spans_(spans) {}

  size_t size() const { return spans_.size(); }
  // REQUIRES: i < size()
  std::string_view operator[](size_t i) const {
    return bytes_.substr(spans_[i].offset, spans_[i].size);
  }
  // Returns the arguments from number `first` on.
  Arguments from(size_t first) const { return {bytes_, spans_.subspan(first)}; }

 private:
  std::string_view bytes_;
  std::span<const Span> spans_;
};

// Packs the arguments from number `first` on into one string.
std::string pack_words(const Arguments& arguments, size_t first = 0);

// UnpackedWords is the inverse of pack_words(). It has no words if the bytes are malformed. The
// bytes must outlive it.
class UnpackedWords {
 public:
  explicit UnpackedWords(std::string_view packed);
  Arguments arguments() const { return {packed_, spans_}; }

 private:
  std::string_view packed_;
  std::vector<Arguments::Span> spans_;
};

}  // namespace torc::node
