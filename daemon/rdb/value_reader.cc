#include "daemon/rdb/value_reader.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cmath>
#include <format>
#include <utility>

#include "daemon/rdb/bitmap.h"
#include "daemon/rdb/packed_list.h"
#include "daemon/rdb/stream_reader.h"

namespace torc::rdb {
namespace {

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
  const bool has_lifetimes = code == Code::kHashWithLifetimes || code == Code::kSetWithLifetimes;
  const uint64_t first_ms = has_lifetimes ? input.fixed<uint64_t>() : 0;
  for (uint64_t left = code == Code::kString ? 1 : input.length(); input.counts_down(left);) {
    uint64_t expiry_ms = has_lifetimes ? input.length() : 0;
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
  const bool has_lifetimes =
      code == Code::kHashListpackWithLifetimes || code == Code::kSetListpackWithLifetimes;
  if (has_lifetimes) input.fixed<uint64_t>();  // when its first element expires
  const std::string bytes = input.string();
  for (PackedList list(input, packing, bytes); list.has_more();) {
    const std::string name = list.next();
    const std::string value = type == ValueType::kHash ? list.next() : "";
    const double score = type == ValueType::kSortedSet ? score_in(list.next()) : 0;
    const uint64_t ms = has_lifetimes ? list.next_number() : 0;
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

void skip_path_hash(Input& input) {
  for (uint64_t paths = input.length(); input.counts_down(paths);) {
    input.string();
    read_plain(input, Code::kHash, ValueType::kHash, [](const Element&) {});
  }
}

// Reads a value of a type that torc lacks, and returns the name of that type.
std::string skip_value(Input& input, Code code) {
  switch (code) {
    case Code::kModule:
      return skip_module(input) + " of a module";
    case Code::kArray:
      skip_array(input);
      return "array";
    case Code::kRateLimiter:
      input.length();
      return "gcra";
    case Code::kValkeyPathHash:
      skip_path_hash(input);
      return "path hash";
    default:
      input.fail(std::format("torc does not know the type {} of RDB version {}",
                             static_cast<uint8_t>(code), input.version));
      return {};
  }
}

void read_elements(Input& input, Code code, ValueType type, const HashTemplates& templates,
                   const ElementVisitor& visitor) {
  using enum Code;
  if (uses_template(code)) {
    read_templated_hash(input, code, templates, visitor);
  } else if (code == kListZiplists || code == kListListpacks) {
    read_list_nodes(input, code, visitor);
  } else if (code <= kSortedSet || code == kValkeyHashWithLifetimes || code == kHashWithLifetimes ||
             code == kSetWithLifetimes) {
    read_plain(input, code, type, visitor);
  } else {
    read_packed(input, code, type, visitor);
  }
}

// A set keeps its encoding with lifetimes when it has none any more, and can be stored then.
std::string read_set(Input& input, Code code, const ElementVisitor& visitor) {
  bool has_lifetimes = false;
  read_elements(input, code, ValueType::kSet, {}, [&](const Element& member) {
    has_lifetimes |= member.expiry_ms != 0;
    if (!has_lifetimes) visitor(member);
  });
  return has_lifetimes ? "torc cannot store the lifetimes of a set's members" : "";
}

std::string read_bitmap(Input& input, const ElementVisitor& visitor) {
  const Bitmap bitmap(input);
  if (std::string flaw = bitmap.flaw(); !flaw.empty()) return flaw;
  const std::string bytes = bitmap.to_string();
  if (!input.failed()) visitor({.value = bytes});
  return {};
}

// The name of a module's type or class has 6 bits for each letter, and the first is the highest.
std::string name_in_bits(uint64_t bits, int letters, std::string_view last_two_letters) {
  std::string alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
  alphabet += last_two_letters;
  std::string name;
  for (int i = letters - 1; i >= 0; --i) name += alphabet[bits >> 6 * i & 0x3f];
  return name;
}

void skip_module_items(Input& input, const std::string& name) {
  enum Item : uint64_t { kLast, kSigned, kUnsigned, kFloat, kDouble, kText };
  for (uint64_t item = input.length(); item != kLast; item = input.length()) {
    if (item > kText) input.fail("the data of the module " + name + " is malformed");
    if (item == kSigned || item == kUnsigned) input.length();
    if (item == kFloat || item == kDouble) input.bytes(item == kFloat ? 4 : 8);
    if (item == kText) input.string();
  }
}

}  // namespace

std::optional<ValueType> type_of(Code code) {
  switch (code) {
    using enum Code;
    case kString:
    case kBitmap:
      return ValueType::kString;
    case kList:
    case kListZiplists:
    case kListListpacks:
      return ValueType::kList;
    case kSet:
    case kIntset:
    case kSetListpack:
    case kSetListpackWithLifetimes:
    case kSetWithLifetimes:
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
    case kHashListpackWithTemplate:
    case kHashListpackWithTemplateId:
    case kHashWithTemplate:
    case kHashWithTemplateId:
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

bool is_known(Code code) {
  using enum Code;
  return type_of(code) || code == kModule || code == kArray || code == kRateLimiter ||
         code == kValkeyPathHash;
}

std::string read_value(Input& input, Code code, const ElementVisitor& on_element,
                       storage::StreamVisitor& stream, const HashTemplates& templates) {
  const std::optional<ValueType> type = type_of(code);
  if (!type) return "torc cannot store the type " + skip_value(input, code);
  if (type == ValueType::kStream) return read_stream(input, code, stream);
  if (type == ValueType::kSet) return read_set(input, code, on_element);
  if (code == Code::kBitmap) return read_bitmap(input, on_element);
  read_elements(input, code, *type, templates, on_element);
  return {};
}

std::string skip_module(Input& input) {
  constexpr int kVersionBits = 10;
  std::string name = name_in_bits(input.length() >> kVersionBits, 9, "-_");
  skip_module_items(input, name);
  return name;
}

std::string skip_key_metadata(Input& input) {
  constexpr int kVersionAndFlagBits = 8;
  std::string name = name_in_bits(input.fixed<uint32_t>() >> kVersionAndFlagBits, 4, "_-");
  skip_module_items(input, name);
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
