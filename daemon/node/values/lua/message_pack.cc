#include "daemon/node/values/lua/message_pack.h"

#include <algorithm>
#include <bit>
#include <climits>
#include <cmath>

namespace torc::node::lua {
namespace {

// A marker is the first byte of a value. The markers of one type are consecutive, and each stands
// for twice the size of the one before.
enum Marker : uint8_t {
  kFixMap = 0x80,
  kFixArray = 0x90,
  kFixString = 0xa0,
  kNil = 0xc0,
  kFalse = 0xc2,
  kTrue = 0xc3,
  kFloat32 = 0xca,
  kFloat64 = 0xcb,
  kUnsigned8 = 0xcc,
  kSigned8 = 0xd0,
  kString8 = 0xd9,
  kArray16 = 0xdc,
  kMap16 = 0xde,
  kFixNegative = 0xe0,
};

constexpr uint64_t kWorkOfPackedValue = 10;

// MessageWriter writes into a block of Lua's memory, which it keeps on the stack, so an error leaks
// nothing.
class MessageWriter {
 public:
  explicit MessageWriter(lua_State* state) : state_(state), block_at_(lua_gettop(state) + 1) {
    lua_pushnil(state_);
  }

  std::string_view bytes() const { return {block_.data(), size_}; }

  // Writes the value on top of the stack, and pops it.
  void write_top(int depth = 0) {
    constexpr int kDepthMax = 16;  // As in Redis, a deeper table becomes nil.
    charge(state_, kWorkOfPackedValue);
    const int type = lua_type(state_, -1);
    if (type == LUA_TSTRING) {
      write_string(text_at(state_, -1));
    } else if (type == LUA_TNUMBER) {
      write_number(lua_tonumber(state_, -1));
    } else if (type == LUA_TBOOLEAN) {
      write_marked(lua_toboolean(state_, -1) != 0 ? kTrue : kFalse);
    } else if (type == LUA_TTABLE && depth < kDepthMax) {
      write_table(depth + 1);
    } else {
      write_marked(kNil);
    }
    lua_pop(state_, 1);
  }

 private:
  char* extend(size_t bytes) {
    if (size_ + bytes > block_.size()) {
      const size_t capacity = std::max({size_ + bytes, 2 * block_.size(), size_t{128}});
      auto* const larger = static_cast<char*>(lua_newuserdata(state_, capacity));
      std::ranges::copy(block_.first(size_), larger);
      lua_replace(state_, block_at_);
      block_ = {larger, capacity};
    }
    size_ += bytes;
    return block_.data() + size_ - bytes;
  }

  void write_marked(uint64_t marker, uint64_t number = 0, size_t bytes = 0) {
    char* const out = extend(1 + bytes);
    out[0] = static_cast<char>(marker);
    for (size_t i = bytes; i > 0; --i, number >>= 8) out[i] = static_cast<char>(number);
  }

  // Writes the number in the smallest size that has so many bits. `marker` belongs to the size
  // `bytes`.
  void write_smallest(uint64_t marker, size_t bytes, uint64_t number, size_t bits) {
    for (; 8 * bytes < bits; bytes *= 2) ++marker;
    write_marked(marker, number, bytes);
  }

  void write_number(double number) {
    if (number >= -0x1p63 && number < 0x1p63 && number == std::trunc(number))
      return write_integer(static_cast<int64_t>(number));
    if (const auto single = static_cast<float>(number); single == number)
      return write_marked(kFloat32, std::bit_cast<uint32_t>(single), 4);
    write_marked(kFloat64, std::bit_cast<uint64_t>(number), 8);
  }

  void write_integer(int64_t number) {
    const auto bits = static_cast<uint64_t>(number);
    if (number >= -32 && number < kFixMap) return write_marked(bits);
    if (number > 0) return write_smallest(kUnsigned8, 1, bits, std::bit_width(bits));
    write_smallest(kSigned8, 1, bits, std::bit_width(~bits) + 1);
  }

  void write_string(std::string_view text) {
    charge(state_, text.size() / kBytesPerWork);
    text.size() < 32 ? write_marked(kFixString + text.size())
                     : write_smallest(kString8, 1, text.size(), std::bit_width(text.size()));
    std::ranges::copy(text, extend(text.size()));
  }

  // A table whose keys are 1 to n is written as an array, and so is an empty one.
  void write_table(int depth) {
    luaL_checkstack(state_, 4, "too many values to pack");
    size_t count = 0;
    double last = 0;
    for (lua_pushnil(state_); lua_next(state_, -2) != 0; lua_pop(state_, 1), ++count) {
      const double key = lua_type(state_, -2) == LUA_TNUMBER ? lua_tonumber(state_, -2) : 0;
      last = key >= 1 && key == std::trunc(key) ? std::max(last, key) : INFINITY;
    }
    const bool is_array = last == static_cast<double>(count);
    count < 16 ? write_marked((is_array ? kFixArray : kFixMap) + count)
               : write_smallest(is_array ? kArray16 : kMap16, 2, count, std::bit_width(count));
    if (is_array) {
      for (size_t i = 1; i <= count; ++i) {
        lua_rawgeti(state_, -1, static_cast<int>(i));
        write_top(depth);
      }
      return;
    }
    for (lua_pushnil(state_); lua_next(state_, -2) != 0;) {
      lua_pushvalue(state_, -2);
      write_top(depth);
      write_top(depth);
    }
  }

  lua_State* const state_;
  const int block_at_;
  std::span<char> block_;
  size_t size_ = 0;
};

class MessageReader {
 public:
  MessageReader(lua_State* state, std::string_view bytes) : state_(state), rest_(bytes) {}

  size_t bytes_left() const { return rest_.size(); }

  // Each level of nesting takes two places on Lua's stack, whose limit thus bounds the recursion.
  void push_next() {
    charge(state_, kWorkOfPackedValue);
    luaL_checkstack(state_, 1,
                    "too many return values at once; use unpack_one or unpack_limit instead.");
    const uint64_t marker = take_number(1);
    const auto is_among = [marker](uint64_t first, uint64_t count) {
      return marker >= first && marker < first + count;
    };
    if (marker < kFixMap || marker >= kFixNegative) return push_integer(marker, 1);
    if (is_among(kFixMap, 16)) return push_table(marker - kFixMap, false);
    if (is_among(kFixArray, 16)) return push_table(marker - kFixArray, true);
    if (is_among(kFixString, 32)) return push_string(marker - kFixString);
    if (marker == kNil) return lua_pushnil(state_);
    if (is_among(kFalse, 2)) return lua_pushboolean(state_, marker == kTrue ? 1 : 0);
    if (marker == kFloat32)
      return lua_pushnumber(state_, std::bit_cast<float>(static_cast<uint32_t>(take_number(4))));
    if (marker == kFloat64) return lua_pushnumber(state_, std::bit_cast<double>(take_number(8)));
    // As in Redis, a number from 2^63 on becomes negative.
    if (is_among(kUnsigned8, 4)) return push_integer(take_number(1U << (marker - kUnsigned8)), 8);
    if (is_among(kSigned8, 4)) {
      const size_t bytes = 1U << (marker - kSigned8);
      return push_integer(take_number(bytes), bytes);
    }
    if (is_among(kString8, 3)) return push_string(take_number(1U << (marker - kString8)));
    if (is_among(kArray16, 2)) return push_table(take_number(2U << (marker - kArray16)), true);
    if (is_among(kMap16, 2)) return push_table(take_number(2U << (marker - kMap16)), false);
    raise_words(state_, "Bad data format in input.");
  }

 private:
  std::string_view take(size_t bytes) {
    if (bytes > rest_.size()) raise_words(state_, "Missing bytes in input.");
    const std::string_view taken = rest_.substr(0, bytes);
    rest_.remove_prefix(bytes);
    return taken;
  }

  uint64_t take_number(size_t bytes) {
    uint64_t number = 0;
    for (const char byte : take(bytes)) number = number << 8 | static_cast<uint8_t>(byte);
    return number;
  }

  // Pushes the number, with its sign extended from so many bytes.
  void push_integer(uint64_t number, size_t bytes) {
    const size_t unused = 64 - 8 * bytes;
    lua_pushnumber(state_, static_cast<double>(static_cast<int64_t>(number << unused) >> unused));
  }

  void push_string(size_t bytes) {
    push_text(state_, take(bytes));
    charge(state_, bytes / kBytesPerWork);
  }

  // The table grows as it does in Redis, so that `#` finds the same end in an array with nils.
  void push_table(size_t count, bool is_array) {
    luaL_checkstack(state_, 3, "the input is nested too deeply");
    lua_newtable(state_);
    for (size_t i = 1; i <= count; ++i) {
      is_array ? lua_pushnumber(state_, static_cast<double>(i)) : push_next();
      push_next();
      lua_rawset(state_, -3);
    }
  }

  lua_State* const state_;
  std::string_view rest_;
};

int pack_messages(lua_State* state) {
  const int count = lua_gettop(state);
  luaL_argcheck(state, count > 0, 0, "MessagePack pack needs input.");
  MessageWriter writer(state);
  for (int i = 1; i <= count; ++i) {
    lua_pushvalue(state, i);
    writer.write_top();
  }
  push_text(state, writer.bytes());
  return 1;
}

// Returns the next offset, or -1 at the end, and up to `limit` values. If both arguments are 0 it
// returns all values, and no offset.
int unpack_messages(lua_State* state, int limit, int offset) {
  const std::string_view bytes = text_argument(state, 1);
  const auto size = static_cast<int>(bytes.size());
  if (offset < 0 || limit < 0) {
    return luaL_error(state, "Invalid request to unpack with offset of %d and limit of %d.", offset,
                      size);
  }
  if (offset > size)
    return luaL_error(state, "Start offset %d greater than input length %d.", offset, size);
  const bool wants_all = limit == 0 && offset == 0;
  lua_settop(state, 1);
  if (!wants_all) lua_pushnil(state);  // The offset will go here.
  MessageReader reader(state, bytes.substr(offset));
  for (int left = wants_all ? INT_MAX : limit; left > 0 && reader.bytes_left() > 0; --left)
    reader.push_next();
  if (!wants_all) {
    luaL_checkstack(state, 1, "too many results");
    const auto bytes_left = static_cast<int>(reader.bytes_left());
    lua_pushinteger(state, bytes_left > 0 ? size - bytes_left : -1);
    lua_replace(state, 2);
  }
  return lua_gettop(state) - 1;
}

int unpack_all(lua_State* state) {
  return unpack_messages(state, 0, 0);
}

int unpack_one(lua_State* state) {
  return unpack_messages(state, 1, luaL_optint(state, 2, 0));
}

int unpack_limit(lua_State* state) {
  const int limit = luaL_checkint(state, 2);
  return unpack_messages(state, limit, luaL_optint(state, 3, 0));
}

}  // namespace

int open_cmsgpack(lua_State* state) {
  lua_newtable(state);
  set_function(state, "pack", pack_messages);
  set_function(state, "unpack", unpack_all);
  set_function(state, "unpack_one", unpack_one);
  set_function(state, "unpack_limit", unpack_limit);
  set_text(state, "_NAME", "cmsgpack");
  set_text(state, "_VERSION", "lua-cmsgpack 0.4.0");  // This library behaves like that version.
  set_text(state, "_DESCRIPTION", "MessagePack for the scripts of torc");
  set_text(state, "_COPYRIGHT", "see the license of torc");
  return 1;
}

}  // namespace torc::node::lua
