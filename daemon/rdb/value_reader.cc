#include "daemon/rdb/value_reader.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cmath>
#include <utility>

#include "daemon/rdb/packed_list.h"
#include "daemon/rdb/stream_reader.h"

namespace torc::rdb {
namespace {

bool is_of_this_server(Code code, unsigned version) {
  if (code < Code::kValkeyHashWithLifetimes) return true;
  return (code == Code::kValkeyHashWithLifetimes) == (version >= kFirstValkeyVersion);
}

double score_in(std::string_view text) {
  double score = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), score);
  return error == std::errc() && end == text.end() ? score : std::nan("");
}

void visit_element(Input& input, ValueType type, Element element, const ElementVisitor& visitor) {
  if (std::isnan(element.score)) input.fail("a score is no number");
  if (type == ValueType::kList || type == ValueType::kString)
    std::swap(element.name, element.value);
  if (!input.failed()) visitor(element);
}

// As in an Element. What no server writes counts as long ago.
uint64_t field_expiry(uint64_t ms) {
  return std::max<int64_t>(static_cast<int64_t>(ms), 1);
}

void read_plain(Input& input, Code code, ValueType type, const ElementVisitor& visitor) {
  const uint64_t first_ms = code == Code::kHashWithLifetimes ? input.fixed<uint64_t>() : 0;
  for (uint64_t left = code == Code::kString ? 1 : input.length(); input.counts_down(left);) {
    uint64_t expiry_ms = code == Code::kHashWithLifetimes ? input.length() : 0;
    if (expiry_ms != 0) expiry_ms = field_expiry(first_ms + expiry_ms - 1);
    const std::string name = input.string();
    const std::string value = type == ValueType::kHash ? input.string() : "";
    const double score =
        type == ValueType::kSortedSet ? std::bit_cast<double>(input.fixed<uint64_t>()) : 0;
    if (code == Code::kValkeyHashWithLifetimes) {
      if (const auto ms = input.fixed<uint64_t>(); ms != UINT64_MAX) expiry_ms = field_expiry(ms);
    }
    visit_element(input, type, {name, value, score, expiry_ms}, visitor);
  }
}

void read_packed(Input& input, Code code, ValueType type, const ElementVisitor& visitor) {
  const Packing packing = code == Code::kIntset         ? Packing::kIntset
                          : code <= Code::kListZiplists ? Packing::kZiplist
                                                        : Packing::kListpack;
  const std::string bytes = input.string();
  for (PackedList list(input, packing, bytes); list.has_more();) {
    const std::string name = list.next();
    const std::string value = type == ValueType::kHash ? list.next() : "";
    const double score = type == ValueType::kSortedSet ? score_in(list.next()) : 0;
    const uint64_t ms = code == Code::kHashListpackWithLifetimes ? list.next_number() : 0;
    visit_element(input, type, {name, value, score, ms != 0 ? field_expiry(ms) : 0}, visitor);
  }
}

void read_list_nodes(Input& input, Code code, const ElementVisitor& visitor) {
  constexpr uint64_t kOneElement = 1;
  constexpr uint64_t kPacked = 2;
  for (uint64_t left = input.length(); input.counts_down(left);) {
    const uint64_t form = code == Code::kListZiplists ? kPacked : input.length();
    if (form == kPacked) {
      read_packed(input, code, ValueType::kList, visitor);
    } else if (form == kOneElement) {
      read_plain(input, Code::kString, ValueType::kList, visitor);
    } else {
      input.fail("a node of a list is malformed");
    }
  }
}

void skip_array(Input& input) {
  uint64_t left = input.length();
  if (input.length() != 0) input.length();  // where the next insertion goes
  while (input.counts_down(left)) {
    input.length();  // its index
    const uint64_t form = input.length();
    if (form > 3) input.fail("an element of an array is malformed");
    const bool is_number = form == 1 || form == 2;
    is_number ? input.bytes(8) : input.string();
  }
}

}  // namespace

std::optional<ValueType> type_of(Code code, unsigned version) {
  if (!is_of_this_server(code, version)) return std::nullopt;
  switch (code) {
    using enum Code;
    case kString:
      return ValueType::kString;
    case kList:
    case kListZiplists:
    case kListListpacks:
      return ValueType::kList;
    case kSet:
    case kIntset:
    case kSetListpack:
      return ValueType::kSet;
    case kSortedSet:
    case kSortedSetZiplist:
    case kSortedSetListpack:
      return ValueType::kSortedSet;
    case kHash:
    case kHashZiplist:
    case kHashListpack:
    case kValkeyHashWithLifetimes:
    case kHashWithLifetimes:
    case kHashListpackWithLifetimes:
      return ValueType::kHash;
    case kStream:
    case kStreamWithCounts:
    case kStreamWithActivity:
    case kStreamWithProducers:
    case kStreamWithReleases:
      return ValueType::kStream;
    default:
      return std::nullopt;
  }
}

std::string read_value(Input& input, Code code, const ElementVisitor& on_element,
                       storage::StreamVisitor& stream) {
  using enum Code;
  if (code == kModule) return "torc does not have the type " + skip_module(input) + " of a module";
  if (code == kArray && is_of_this_server(code, input.version)) {
    skip_array(input);
    return "torc does not have the type array";
  }
  const std::optional<ValueType> type = type_of(code, input.version);
  if (type == ValueType::kStream) return read_stream(input, code, stream);
  if (code == kHashListpackWithLifetimes) input.fixed<uint64_t>();  // when its first field expires
  if (!type) {
    input.fail("torc does not know the type " + std::to_string(std::to_underlying(code)) +
               " of RDB version " + std::to_string(input.version));
  } else if (code == kListZiplists || code == kListListpacks) {
    read_list_nodes(input, code, on_element);
  } else if (code <= kSortedSet || code == kValkeyHashWithLifetimes || code == kHashWithLifetimes) {
    read_plain(input, code, *type, on_element);
  } else {
    read_packed(input, code, *type, on_element);
  }
  return {};
}

std::string skip_module(Input& input) {
  enum Item : uint64_t { kLast, kSigned, kUnsigned, kFloat, kDouble, kText };
  constexpr std::string_view kLetters =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  // Nine letters of 6 bits, and a version.
  const uint64_t id = input.length();
  std::string name;
  for (int shift = 58; shift >= 10; shift -= 6) name += kLetters[id >> shift & 0x3f];
  for (uint64_t item = input.length(); item != kLast; item = input.length()) {
    if (item > kText) input.fail("the data of the module " + name + " is malformed");
    if (item == kSigned || item == kUnsigned) input.length();
    if (item == kFloat || item == kDouble) input.bytes(item == kFloat ? 4 : 8);
    if (item == kText) input.string();
  }
  return name;
}

std::optional<Payload> open_payload(std::string_view bytes) {
  constexpr size_t kFooterBytes = sizeof(uint16_t) + sizeof(uint64_t);
  if (bytes.size() < kFooterBytes) return std::nullopt;
  storage::FixedReader parts(bytes);
  const Payload payload{parts.take(bytes.size() - kFooterBytes), parts.take<uint16_t>()};
  const std::string_view covered = bytes.substr(0, bytes.size() - sizeof(uint64_t));
  if (parts.take<uint64_t>() != checksum_of(covered)) return std::nullopt;
  return payload;
}

}  // namespace torc::rdb
