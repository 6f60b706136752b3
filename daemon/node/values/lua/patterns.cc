#include "daemon/node/values/lua/patterns.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <cstring>
#include <optional>

#include "daemon/node/values/keyspace.h"

namespace torc::node::lua {
namespace {

// Returns true if the byte is in a class such as %a or %d. Any other character behind % stands for
// itself.
bool is_in_class(char letter, unsigned char byte) {
  using Test = int (*)(int);
  constexpr std::string_view kLetters = "acdlpsuwxz";
  constexpr std::array<Test, kLetters.size()> kTests = {
      isalpha, iscntrl, isdigit, islower,  ispunct,
      isspace, isupper, isalnum, isxdigit, [](int c) { return c == 0 ? 1 : 0; }};
  const bool is_negated = letter >= 'A' && letter <= 'Z';
  const size_t at = kLetters.find(is_negated ? static_cast<char>(letter - 'A' + 'a') : letter);
  if (at == std::string_view::npos) return static_cast<unsigned char>(letter) == byte;
  return (kTests[at](byte) != 0) != is_negated;
}

// `set` is what stands between the brackets.
bool is_in_set(std::string_view set, unsigned char byte) {
  const bool is_negated = set.starts_with('^');
  for (size_t i = is_negated ? 1 : 0; i < set.size(); ++i) {
    const auto first = static_cast<unsigned char>(set[i]);
    bool is_found = first == byte;
    if (first == '%' && i + 1 < set.size()) {
      is_found = is_in_class(set[++i], byte);
    } else if (i + 2 < set.size() && set[i + 1] == '-') {
      i += 2;
      is_found = first <= byte && byte <= static_cast<unsigned char>(set[i]);
    }
    if (is_found) return !is_negated;
  }
  return is_negated;
}

// Matcher tries a pattern at one position of a text, by backtracking.
class Matcher {
 public:
  using End = std::optional<size_t>;  // A match ends at this position of the text.

  // As in Lua 5.1, a zero byte ends the pattern.
  Matcher(lua_State* state, std::string_view text, std::string_view pattern)
      : state_(state),
        sandbox_(Sandbox::of(state)),
        text_(text),
        pattern_(pattern.substr(0, pattern.find('\0'))) {
    sandbox_.charge(pattern.size() / kBytesPerWork);
  }

  bool take_anchor() {
    if (!pattern_.starts_with('^')) return false;
    pattern_.remove_prefix(1);
    return true;
  }

  End match_at(size_t at) {
    count_ = 0;
    return match(at, pattern_, 0);
  }

  // Pushes a capture. If the pattern has none, the whole match counts as the first.
  void push_capture(size_t number, std::string_view whole) const {
    if (number == 0 && count_ == 0) return push_text(state_, whole);
    if (number >= count_) raise_words(state_, "invalid capture index");
    const Capture& capture = captures_[number];
    if (capture.is_position) return lua_pushnumber(state_, static_cast<double>(capture.begin + 1));
    if (!capture.end) raise_words(state_, "unfinished capture");
    sandbox_.charge((*capture.end - capture.begin) / kBytesPerWork);
    push_text(state_, text_.substr(capture.begin, *capture.end - capture.begin));
  }
  int push_captures(std::optional<std::string_view> whole) const {
    const size_t count = count_ == 0 && whole ? 1 : count_;
    luaL_checkstack(state_, static_cast<int>(count), "too many captures");
    for (size_t i = 0; i < count; ++i) push_capture(i, whole.value_or(""));
    return static_cast<int>(count);
  }

 private:
  static constexpr int kDepthMax = 200;

  struct Capture {
    size_t begin = 0;
    End end{};
    bool is_position = false;
  };

  // Returns the beginning of `rest` that stands for one character.
  std::string_view item_of(std::string_view rest) const {
    if (rest.front() == '%' && rest.size() == 1)
      raise_words(state_, "malformed pattern (ends with '%')");
    if (rest.front() != '[') return rest.substr(0, rest.front() == '%' ? 2 : 1);
    const size_t first = rest.starts_with("[^") ? 2 : 1;
    for (size_t i = first; i < rest.size(); i += rest[i] == '%' ? 2 : 1) {
      if (rest[i] == ']' && i > first) return rest.substr(0, i + 1);
    }
    raise_words(state_, "malformed pattern (missing ']')");
  }

  bool takes(std::string_view item, size_t at) const {
    sandbox_.charge(item.size());
    if (at >= text_.size()) return false;
    const auto byte = static_cast<unsigned char>(text_[at]);
    if (item.front() == '%') return is_in_class(item[1], byte);
    if (item.front() == '[') return is_in_set(item.substr(1, item.size() - 2), byte);
    return item.front() == '.' || item.front() == text_[at];
  }

  End match(size_t at, std::string_view rest, int depth) {
    if (depth > kDepthMax) sandbox_.end_at_limit("ERR pattern too complex, and nothing is written");
    for (sandbox_.charge(2); !rest.empty();) {
      if (rest.front() == '(') return open_capture(at, rest, depth);
      if (rest.front() == ')') return close_capture(at, rest, depth);
      if (rest == "$") return at == text_.size() ? End(at) : std::nullopt;
      if (is_special(rest)) {
        const End end = take_special(at, rest);
        if (!end) return end;
        at = *end;
        continue;
      }
      const std::string_view item = item_of(rest);
      rest.remove_prefix(item.size());
      if (!rest.empty() && std::string_view("?*+-").contains(rest.front()))
        return repeat(at, item, rest, depth);
      if (!takes(item, at++)) return std::nullopt;
    }
    return at;
  }

  // Matches a repeated item. `rest` begins with its quantifier.
  End repeat(size_t at, std::string_view item, std::string_view rest, int depth) {
    const char mark = rest.front();
    rest.remove_prefix(1);
    if (mark == '-') {
      End end = match(at, rest, depth + 1);
      while (!end && takes(item, at)) end = match(++at, rest, depth + 1);
      return end;
    }
    size_t taken = 0;
    while ((mark != '?' || taken == 0) && takes(item, at + taken)) ++taken;
    for (; taken > 0; --taken) {
      if (const End end = match(at + taken, rest, depth + 1)) return end;
    }
    return mark == '+' ? std::nullopt : match(at, rest, depth + 1);
  }

  End open_capture(size_t at, std::string_view rest, int depth) {
    if (count_ == captures_.size()) raise_words(state_, "too many captures");
    const bool is_position = rest.starts_with("()");
    captures_[count_++] = {at, is_position ? End(at) : std::nullopt, is_position};
    const End end = match(at, rest.substr(is_position ? 2 : 1), depth + 1);
    if (!end) --count_;
    return end;
  }

  End close_capture(size_t at, std::string_view rest, int depth) {
    size_t open = count_;
    while (open > 0 && captures_[open - 1].end) --open;
    if (open == 0) raise_words(state_, "invalid pattern capture");
    captures_[open - 1].end = at;
    const End end = match(at, rest.substr(1), depth + 1);
    if (!end) captures_[open - 1].end.reset();
    return end;
  }

  // Returns true if `rest` begins with %b, %f, or a back reference to a capture.
  static bool is_special(std::string_view rest) {
    return rest.size() > 1 && rest[0] == '%' && std::string_view("bf0123456789").contains(rest[1]);
  }
  // Matches such a special item, and removes it from `rest`.
  End take_special(size_t at, std::string_view& rest) const {
    const char kind = rest[1];
    rest.remove_prefix(2);
    if (kind == 'b') return take_balanced(at, rest);
    if (kind == 'f') return take_frontier(at, rest);
    const auto number = static_cast<size_t>(kind - '1');
    if (number >= count_ || !captures_[number].end) raise_words(state_, "invalid capture index");
    const Capture& capture = captures_[number];
    const std::string_view again = text_.substr(capture.begin, *capture.end - capture.begin);
    sandbox_.charge(1 + again.size() / kBytesPerWork);
    if (capture.is_position || !text_.substr(at).starts_with(again)) return std::nullopt;
    return at + again.size();
  }

  End take_balanced(size_t at, std::string_view& rest) const {
    if (rest.size() < 2) raise_words(state_, "unbalanced pattern");
    const char opening = rest[0];
    const char closing = rest[1];
    rest.remove_prefix(2);
    if (!text_.substr(at).starts_with(opening)) return std::nullopt;
    for (size_t open = 1; ++at < text_.size(); sandbox_.charge(1)) {
      open += text_[at] == closing ? -1 : text_[at] == opening ? 1 : 0;
      if (open == 0) return at + 1;
    }
    return std::nullopt;
  }

  End take_frontier(size_t at, std::string_view& rest) const {
    if (!rest.starts_with('[')) raise_words(state_, "missing '[' after '%f' in pattern");
    const std::string_view item = item_of(rest);
    rest.remove_prefix(item.size());
    sandbox_.charge(2 * item.size());
    const auto has = [&](size_t place) {
      return is_in_set(item.substr(1, item.size() - 2), place < text_.size() ? text_[place] : 0);
    };
    return !has(at - 1) && has(at) ? End(at) : std::nullopt;
  }

  lua_State* state_;
  Sandbox& sandbox_;
  std::string_view text_;
  std::string_view pattern_;
  std::array<Capture, LUA_MAXCAPTURES> captures_{};
  size_t count_ = 0;
};

// Returns the position at which argument 3 makes the search begin.
size_t start_in(lua_State* state, std::string_view text) {
  const auto size = static_cast<lua_Integer>(text.size());
  const lua_Integer given = std::clamp(luaL_optinteger(state, 3, 1), -size - 1, size + 1);
  return static_cast<size_t>(std::max<lua_Integer>(given < 0 ? size + given : given - 1, 0));
}

int push_place(lua_State* state, size_t begin, size_t end) {
  lua_pushnumber(state, static_cast<double>(begin + 1));
  lua_pushnumber(state, static_cast<double>(end));
  return 2;
}

int search_pattern(lua_State* state, bool tells_place) {
  const std::string_view text = text_argument(state, 1);
  Matcher matcher(state, text, text_argument(state, 2));
  const size_t start = start_in(state, text);
  const size_t last = matcher.take_anchor() ? start : text.size();
  for (size_t at = start; at <= last; ++at) {
    const Matcher::End end = matcher.match_at(at);
    if (!end) continue;
    if (!tells_place) return matcher.push_captures(text.substr(at, *end - at));
    const int places = push_place(state, at, *end);
    return places + matcher.push_captures(std::nullopt);
  }
  lua_pushnil(state);
  return 1;
}

int string_match(lua_State* state) {
  return search_pattern(state, false);
}

int string_find(lua_State* state) {
  const std::string_view text = text_argument(state, 1);
  const std::string_view wanted = text_argument(state, 2);
  charge(state, wanted.size());
  if (lua_toboolean(state, 4) == 0 && std::strpbrk(lua_tostring(state, 2), "^$*+?.([%-") != nullptr)
    return search_pattern(state, true);
  const std::string_view rest = text.substr(start_in(state, text));
  const auto* const found =
      static_cast<const char*>(memmem(rest.data(), rest.size(), wanted.data(), wanted.size()));
  charge(state, (found != nullptr ? static_cast<size_t>(found - rest.data()) : rest.size()) / 4);
  if (found == nullptr) {
    lua_pushnil(state);
    return 1;
  }
  const auto begin = static_cast<size_t>(found - text.data());
  return push_place(state, begin, begin + wanted.size());
}

// This is the iterator of gmatch. Its upvalues are the text, the pattern, and the next position.
int next_match(lua_State* state) {
  const std::string_view text = text_at(state, lua_upvalueindex(1));
  Matcher matcher(state, text, text_at(state, lua_upvalueindex(2)));
  for (auto at = static_cast<size_t>(lua_tointeger(state, lua_upvalueindex(3))); at <= text.size();
       ++at) {
    const Matcher::End end = matcher.match_at(at);
    if (!end) continue;
    lua_pushinteger(state, static_cast<lua_Integer>(std::max(*end, at + 1)));
    lua_replace(state, lua_upvalueindex(3));
    return matcher.push_captures(text.substr(at, *end - at));
  }
  return 0;
}

int string_gmatch(lua_State* state) {
  text_argument(state, 1);
  text_argument(state, 2);
  lua_settop(state, 2);
  lua_pushinteger(state, 0);
  lua_pushcclosure(state, next_match, 3);
  return 1;
}

void add_counted(lua_State* state, luaL_Buffer& out, std::string_view text) {
  charge(state, 1 + text.size() / 2);
  luaL_addlstring(&out, text.data(), text.size());
}

// Adds the replacement text, which is argument 3. In it, %1 stands for the first capture.
void add_template(lua_State* state, const Matcher& matcher, std::string_view whole,
                  luaL_Buffer& out) {
  for (std::string_view rest = text_at(state, 3); !rest.empty();) {
    const size_t plain = std::min(rest.find('%'), rest.size());
    add_counted(state, out, rest.substr(0, plain));
    if (plain == rest.size()) return;
    const char mark = plain + 1 < rest.size() ? rest[plain + 1] : '\0';
    rest.remove_prefix(std::min(plain + 2, rest.size()));
    if (mark >= '1' && mark <= '9') {
      matcher.push_capture(static_cast<size_t>(mark - '1'), whole);
      luaL_addvalue(&out);
    } else {
      add_counted(state, out, mark == '0' ? whole : std::string_view(&mark, 1));
    }
  }
}

void add_replacement(lua_State* state, const Matcher& matcher, std::string_view whole,
                     luaL_Buffer& out) {
  if (lua_isstring(state, 3) != 0) return add_template(state, matcher, whole, out);
  if (lua_istable(state, 3)) {
    matcher.push_capture(0, whole);
    lua_gettable(state, 3);
  } else {
    lua_pushvalue(state, 3);
    lua_call(state, matcher.push_captures(whole), 1);
  }
  if (lua_isstring(state, -1) != 0) return luaL_addvalue(&out);
  if (lua_toboolean(state, -1) != 0)
    luaL_error(state, "invalid replacement value (a %s)", luaL_typename(state, -1));
  lua_pop(state, 1);
  add_counted(state, out, whole);
}

int string_gsub(lua_State* state) {
  const std::string_view text = text_argument(state, 1);
  Matcher matcher(state, text, text_argument(state, 2));
  const int most = luaL_optint(state, 4, static_cast<int>(text.size() + 1));
  luaL_argcheck(state,
                lua_isstring(state, 3) != 0 || lua_istable(state, 3) || lua_isfunction(state, 3), 3,
                "string/function/table expected");
  const size_t last = matcher.take_anchor() ? 0 : text.size();
  luaL_Buffer out;
  luaL_buffinit(state, &out);
  int count = 0;
  size_t copied = 0;
  for (size_t at = 0; at <= last && count < most;) {
    const Matcher::End end = matcher.match_at(at);
    if (end) {
      add_counted(state, out, text.substr(copied, at - copied));
      add_replacement(state, matcher, text.substr(at, *end - at), out);
      copied = *end;
      ++count;
    }
    at = std::max(end.value_or(0), at + 1);
  }
  add_counted(state, out, text.substr(copied));
  luaL_pushresult(&out);
  lua_pushinteger(state, count);
  return 2;
}

}  // namespace

void add_pattern_functions(lua_State* state) {
  set_function(state, "find", string_find);
  set_function(state, "gfind", string_gmatch);
  set_function(state, "gmatch", string_gmatch);
  set_function(state, "gsub", string_gsub);
  set_function(state, "match", string_match);
}

}  // namespace torc::node::lua
