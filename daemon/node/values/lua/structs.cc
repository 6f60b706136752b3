#include "daemon/node/values/lua/structs.h"

#include <algorithm>
#include <bit>
#include <cctype>
#include <climits>
#include <optional>

namespace torc::node::lua {
namespace {

struct StructField {
  enum class Kind : uint8_t {
    kSetting,  // A setting affects the fields behind it.
    kSigned,
    kUnsigned,
    kFloat,
    kPadding,
    kChars,       // A string of a given size, where 0 means any size.
    kTerminated,  // A string that ends with a zero byte.
    kUnknown,
  };

  Kind kind = Kind::kUnknown;
  size_t bytes = 0;
};
using FieldKind = StructField::Kind;

// StructFormat reads the fields of a format, which is a function's first argument.
class StructFormat {
 public:
  explicit StructFormat(lua_State* state) : state_(state), rest_(luaL_checkstring(state, 1)) {
    charge(state_, lua_objlen(state_, 1));
  }

  std::optional<StructField> next() {
    constexpr uint64_t kWorkOfField = 10;
    if (rest_.empty()) return std::nullopt;
    charge(state_, kWorkOfField);
    option_ = rest_.front();
    rest_.remove_prefix(1);
    return take_field();
  }

  size_t padding_before(const StructField& field, size_t offset) const {
    if (field.bytes == 0 || field.kind == FieldKind::kChars) return 0;
    const size_t unit = std::min(field.bytes, alignment_);
    return (unit - (offset & (unit - 1))) & (unit - 1);
  }

  // Returns how many bits byte `i` is shifted within a number of so many bytes.
  size_t shift_of(size_t i, size_t bytes) const { return 8 * (is_big_endian_ ? bytes - 1 - i : i); }

  bool is_at_alphanumeric() const { return std::isalnum(static_cast<uint8_t>(option_)) != 0; }
  void refuse_option() const {
    luaL_argerror(state_, 1, lua_pushfstring(state_, "invalid format option '%c'", option_));
  }

 private:
  StructField take_field() {
    const FieldKind integer = option_ >= 'a' ? FieldKind::kSigned : FieldKind::kUnsigned;
    switch (option_) {
      case 'b':
      case 'B':
        return {integer, 1};
      case 'h':
      case 'H':
        return {integer, 2};
      case 'i':
      case 'I':
        return {integer, take_integer_size()};
      case 'l':
      case 'L':
      case 'T':
        return {integer, 8};
      case 'f':
        return {FieldKind::kFloat, 4};
      case 'd':
        return {FieldKind::kFloat, 8};
      case 'x':
        return {FieldKind::kPadding, 1};
      case 'c':
        return {FieldKind::kChars, take_size(1)};
      case 's':
        return {FieldKind::kTerminated};
      case '<':
      case '>':
        is_big_endian_ = option_ == '>';
        return {FieldKind::kSetting};
      case '!':
        alignment_ = take_size(8);
        if (!std::has_single_bit(alignment_))
          luaL_error(state_, "alignment %d is not a power of 2", static_cast<int>(alignment_));
        return {FieldKind::kSetting};
      default:
        return {option_ == ' ' ? FieldKind::kSetting : FieldKind::kUnknown};
    }
  }

  size_t take_size(size_t fallback) {
    std::optional<size_t> size;
    for (; !rest_.empty() && rest_.front() >= '0' && rest_.front() <= '9'; rest_.remove_prefix(1)) {
      size = 10 * size.value_or(0) + static_cast<size_t>(rest_.front() - '0');
      if (*size > INT_MAX) raise_words(state_, "integral size overflow");
    }
    return size.value_or(fallback);
  }

  size_t take_integer_size() {
    const size_t size = take_size(4);
    if (size > 32)
      luaL_error(state_, "integral size %d is larger than limit of 32", static_cast<int>(size));
    return size;
  }

  lua_State* const state_;
  std::string_view rest_;
  char option_ = ' ';  // This is the letter of the last field.
  size_t alignment_ = 1;
  bool is_big_endian_ = false;
};

// C leaves an integer beyond 64 bits undefined; these are the results in Redis on x86-64.
uint64_t bits_of_number(const StructField& field, double number) {
  if (field.kind == FieldKind::kFloat) {
    return field.bytes == 4 ? std::bit_cast<uint32_t>(static_cast<float>(number))
                            : std::bit_cast<uint64_t>(number);
  }
  if (number >= 0) return number < 0x1p64 ? static_cast<uint64_t>(number) : 0;
  return static_cast<uint64_t>(number >= -0x1p63 ? static_cast<int64_t>(number) : INT64_MIN);
}

double number_of_bits(const StructField& field, uint64_t bits) {
  if (field.kind == FieldKind::kFloat) {
    return field.bytes == 4 ? std::bit_cast<float>(static_cast<uint32_t>(bits))
                            : std::bit_cast<double>(bits);
  }
  if (field.kind == FieldKind::kUnsigned || field.bytes == 0) return static_cast<double>(bits);
  const size_t unused = 64 - 8 * std::min<size_t>(field.bytes, 8);
  return static_cast<double>(static_cast<int64_t>(bits << unused) >> unused);
}

int pack_struct(lua_State* state) {
  StructFormat format(state);
  lua_pushnil(state);  // This keeps the buffer's values from being taken for a missing argument.
  luaL_Buffer buffer;
  luaL_buffinit(state, &buffer);
  size_t size = 0;
  const auto add = [&](std::string_view bytes) {
    charge(state, bytes.size() / 2);
    luaL_addlstring(&buffer, bytes.data(), bytes.size());
    size += bytes.size();
  };
  const auto add_byte = [&](uint64_t bits) {
    const auto byte = static_cast<char>(bits);
    add({&byte, 1});
  };
  int argument = 2;
  while (const std::optional<StructField> field = format.next()) {
    for (size_t left = format.padding_before(*field, size); left > 0; --left) add_byte(0);
    if (field->kind == FieldKind::kUnknown) {
      format.refuse_option();
    } else if (field->kind == FieldKind::kPadding) {
      add_byte(0);
    } else if (field->kind == FieldKind::kChars || field->kind == FieldKind::kTerminated) {
      const std::string_view text = text_argument(state, argument++);
      // The error names the next argument, as it does in Redis.
      luaL_argcheck(state, text.size() >= field->bytes, argument, "string too short");
      add(field->bytes > 0 ? text.substr(0, field->bytes) : text);
      if (field->kind == FieldKind::kTerminated) add_byte(0);
    } else if (field->kind != FieldKind::kSetting) {
      const uint64_t bits = bits_of_number(*field, luaL_checknumber(state, argument++));
      for (size_t i = 0; i < field->bytes; ++i) {
        const size_t shift = format.shift_of(i, field->bytes);
        add_byte(shift < 64 ? bits >> shift : 0);
      }
    }
  }
  luaL_pushresult(&buffer);
  return 1;
}

// Pops the value before a field "c0", which is that field's size and not a result.
size_t pop_size_of_chars(lua_State* state, bool has_results) {
  if (!has_results || lua_isnumber(state, -1) == 0)
    raise_words(state, "format 'c0' needs a previous size");
  const double size = lua_tonumber(state, -1);
  lua_pop(state, 1);
  return size > -1 && size < 0x1p63 ? static_cast<size_t>(size) : SIZE_MAX;
}

// Returns the values, and the position behind them.
int unpack_struct(lua_State* state) {
  StructFormat format(state);
  const std::string_view data = text_argument(state, 2);
  const lua_Integer position = luaL_optinteger(state, 3, 1);
  luaL_argcheck(state, position != 0, 3, "offset must be 1 or greater");
  size_t offset = static_cast<size_t>(position) - 1;
  const auto take = [&](size_t bytes) {
    luaL_argcheck(state, offset <= data.size() && bytes <= data.size() - offset, 2,
                  "data string too short");
    charge(state, bytes / kBytesPerWork);
    offset += bytes;
    return data.substr(offset - bytes, bytes);
  };
  const int arguments = lua_gettop(state);
  while (const std::optional<StructField> field = format.next()) {
    take(format.padding_before(*field, offset));
    const std::string_view bytes = take(field->bytes);
    luaL_checkstack(state, 2, "too many results");
    if (field->kind == FieldKind::kUnknown) {
      format.refuse_option();
    } else if (field->kind == FieldKind::kChars) {
      const bool has_results = lua_gettop(state) > arguments;
      push_text(state, bytes.empty() ? take(pop_size_of_chars(state, has_results)) : bytes);
    } else if (field->kind == FieldKind::kTerminated) {
      const size_t end = data.find('\0', offset);
      if (end == std::string_view::npos) raise_words(state, "unfinished string in data");
      push_text(state, take(end - offset));
      take(1);
    } else if (field->kind != FieldKind::kSetting && field->kind != FieldKind::kPadding) {
      uint64_t bits = 0;
      for (size_t i = 0; i < bytes.size(); ++i) {
        if (const size_t shift = format.shift_of(i, bytes.size()); shift < 64)
          bits |= uint64_t{static_cast<uint8_t>(bytes[i])} << shift;
      }
      lua_pushnumber(state, number_of_bits(*field, bits));
    }
  }
  lua_pushinteger(state, static_cast<lua_Integer>(offset + 1));
  return lua_gettop(state) - arguments;
}

int size_of_struct(lua_State* state) {
  StructFormat format(state);
  size_t size = 0;
  while (const std::optional<StructField> field = format.next()) {
    luaL_argcheck(state, field->kind != FieldKind::kTerminated, 1, "option 's' has no fixed size");
    luaL_argcheck(state, field->kind != FieldKind::kChars || field->bytes > 0, 1,
                  "option 'c0' has no fixed size");
    // Only this function skips unknown letters and digits, as in Redis.
    if (field->kind == FieldKind::kUnknown && !format.is_at_alphanumeric()) format.refuse_option();
    size += format.padding_before(*field, size) + field->bytes;
  }
  lua_pushinteger(state, static_cast<lua_Integer>(size));
  return 1;
}

}  // namespace

int open_struct(lua_State* state) {
  lua_newtable(state);
  set_function(state, "pack", pack_struct);
  set_function(state, "unpack", unpack_struct);
  set_function(state, "size", size_of_struct);
  return 1;
}

}  // namespace torc::node::lua
