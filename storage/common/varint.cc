#include "storage/common/varint.h"

#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <array>

namespace torc::storage {
namespace {

constexpr size_t kVarintBytesMax = 10;

}  // namespace

void append_long_varint(std::string& out, uint64_t number) {
  std::array<uint8_t, kVarintBytesMax> bytes{};
  const uint8_t* const end =
      google::protobuf::io::CodedOutputStream::WriteVarint64ToArray(number, bytes.data());
  for (const uint8_t* at = bytes.data(); at != end; ++at) out.push_back(static_cast<char>(*at));
}

size_t read_long_varint(std::string_view bytes, uint64_t& number) {
  google::protobuf::io::CodedInputStream in(
      reinterpret_cast<const uint8_t*>(bytes.data()),
      static_cast<int>(std::min(bytes.size(), kVarintBytesMax)));
  return in.ReadVarint64(&number) ? in.CurrentPosition() : 0;
}

}  // namespace torc::storage
