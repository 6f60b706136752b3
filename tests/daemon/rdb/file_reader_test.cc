// Files of servers that no test can start: Redis 8.10 and 8.12, Redis Enterprise and Valkey 9.2.
// Their bytes are built here. tests/integration/rdb_test has the files of real servers.
#include "daemon/rdb/file_reader.h"

#include <doctest/doctest.h>
#include <lz4frame.h>
#include <zstd.h>

#include <format>
#include <random>
#include <string>

#include "daemon/rdb/value_reader.h"
#include "tests/daemon/rdb/samples.h"

namespace torc::rdb::file_reader_test {
namespace {

using namespace std::string_literals;

std::string strings(std::initializer_list<std::string_view> texts) {
  return value_of(Code::kString, texts).substr(1);
}

// Puts the name of a key between the code and the rest of a value.
std::string key(std::string_view name, const std::string& value) {
  return value.front() + strings({name}) + value.substr(1);
}

const std::string kLastKey = key("last", value_of(Code::kString, {"v"}));

std::string file_of(const std::string& head, const std::string& records) {
  std::string file = head + records + '\xff';
  storage::append_fixed(file, checksum_of(file));
  return file;
}

std::string without_checksum(std::string file) {
  return file.replace(file.size() - 8, 8, 8, '\0');
}

// Returns each key with its elements or its flaw, then the notices, and then the error.
std::string summary_of(std::string_view file) {
  // The blocks are small, so that items lie across them.
  const auto next_block = [&file] {
    const std::string_view block = file.substr(0, 5);
    file.remove_prefix(block.size());
    return block;
  };
  FileReader reader(next_block, [](size_t) { return true; });
  std::string summary;
  while (const auto item = reader.next()) {
    std::string elements;
    const auto add = [&elements](const Element& element) {
      elements += std::format(" {}={}", element.name, element.value);
    };
    StreamWriter stream;
    const std::string flaw =
        read_value(reader.input(), item->code, add, stream, reader.templates());
    summary += item->name + (item->expires_at_ms ? std::format("@{}", *item->expires_at_ms) : "");
    summary += (flaw.empty() ? elements : ": " + flaw) + "; ";
  }
  for (const std::string& notice : reader.notices()) summary += notice + "; ";
  return summary + reader.input().error();
}

std::string in_lz4(const std::string& file) {
  LZ4F_preferences_t preferences{};
  preferences.frameInfo.contentChecksumFlag = LZ4F_contentChecksumEnabled;
  std::string frame(LZ4F_compressFrameBound(file.size(), &preferences), '\0');
  frame.resize(
      LZ4F_compressFrame(frame.data(), frame.size(), file.data(), file.size(), &preferences));
  return "VCS\1\1\0\1"s + frame;
}

std::string in_zstd(const std::string& file) {
  std::string frame(ZSTD_compressBound(file.size()), '\0');
  frame.resize(ZSTD_compress(frame.data(), frame.size(), file.data(), file.size(), 1));
  return "VCS\1\2\0\1"s + frame;
}

TEST_CASE("rdb file: a hash takes its fields from a template") {
  const std::string templates = "\xf2\7\2" + strings({"a", "bb"}) + "\xf2\0\1"s + strings({"c"});
  const auto summary_with = [&](const std::string& value) {
    return summary_of(file_of("REDIS0015", templates + key("h", value) + kLastKey));
  };
  const auto packed = [](std::initializer_list<std::string_view> items) {
    return value_of(Code::kHashListpackWithTemplateId, {listpack_of(items)});
  };
  CHECK(summary_with(packed({"7", "1", "2"})) == "h a=1 bb=2; last =v; ");
  CHECK(summary_with(value_of(Code::kHashWithTemplateId, {"3"}, "\0"s)) == "h c=3; last =v; ");
  CHECK(summary_with(packed({"8", "1"})).ends_with("a template that is missing"));
  CHECK(summary_with(packed({"7", "1"})).ends_with("malformed"));
  CHECK(summary_with(packed({"0", "1", "2"})).ends_with("than its template has fields"));
  CHECK(summary_of(file_of("REDIS0015", templates + templates)).ends_with("malformed"));
}

TEST_CASE("rdb file: a set is taken unless a member has a lifetime") {
  const std::string first_ms = "12345678";
  const auto packed = [&](std::string_view ms) {
    return value_of(Code::kSetListpackWithLifetimes, {listpack_of({"a", ms, "b", "0"})}, first_ms);
  };
  const auto plain = [&](char lifetime) {
    return value_of(Code::kSetWithLifetimes, {"a"}, first_ms + "\2\0"s) + lifetime + strings({"b"});
  };
  const auto summary_with = [](const std::string& value) {
    return summary_of(file_of("REDIS0017", key("s", value) + kLastKey));
  };
  for (const std::string& value : {packed("0"), plain(0)})
    CHECK(summary_with(value) == "s a= b=; last =v; ");
  for (const std::string& value : {packed("4102444800123"), plain(1)})
    CHECK(summary_with(value) ==
          "s: torc cannot store the lifetimes of a set's members; last =v; ");
}

TEST_CASE("rdb file: a bitmap is the string with the same bits") {
  const auto summary_with = [](uint64_t size, const std::string& packed) {
    return summary_of(file_of("REDIS0016", key("b", bitmap_of(size, packed))));
  };
  // Four containers have offsets. The second and the fourth hold runs.
  const std::string heads = words_of({0, 1, 1, 20, 2, 8191, 5, 0});
  const std::string packed = words_of({1, 0, 0, 0, 0, 0, 12347, 3}) + '\x0a' + heads +
                             std::string(16, '\0') + words_of({0, 15}) +
                             words_of({2, 3, 19, 65535, 0}) + std::string(8192, '\2') +
                             words_of({1, 1, 0});
  std::string bytes = "\x80\1" + std::string(8190, '\0') + "\x1f\xff\xfe" + std::string(8188, '\0');
  bytes += '\1' + std::string(8192, '\x40') + std::string(2 * 8192, '\0') + '\x40';
  CHECK((summary_with(bytes.size(), packed) == "b =" + bytes + "; "));
  CHECK((summary_with(bytes.size() + 9000, packed) ==
         "b =" + bytes + std::string(9000, '\0') + "; "));
  CHECK(summary_with(2, words_of({0, 0, 0, 0})) == "b =\0\0; "s);

  CHECK(summary_with(bytes.size() - 1, packed).ends_with("a bitmap is malformed"));
  CHECK(summary_with(bytes.size(), packed + '\0').ends_with("a bitmap is malformed"));
  CHECK(summary_with((512 << 20) + 1, packed) ==
        "b: torc cannot store a bitmap of more than 512 MiB; ");
}

TEST_CASE("rdb file: a type that torc lacks is named, and the keys behind it are read") {
  CHECK(summary_of(file_of("REDIS0017", key("g", "\x24\x40\1") + kLastKey)) ==
        "g: torc cannot store the type gcra; last =v; ");
  // In Redis 8.10 it has the number that bitmaps have later.
  CHECK(summary_of(file_of("REDIS0015", key("g", "\x21\x40\1") + kLastKey)) ==
        "g: torc cannot store the type gcra; last =v; ");
  const std::string paths = "\x17\2" + strings({"a"}) + '\2' + strings({"f", "v", "g", "w", "b"}) +
                            '\1' + strings({"f", "v"});
  CHECK(summary_of(file_of("VALKEY081", key("p", paths) + kLastKey)) ==
        "p: torc cannot store the type path hash; last =v; ");
}

TEST_CASE("rdb file: a key keeps its expiry across the records that describe it") {
  const std::string expiry = "\xfc\5\0\0\0\0\0\0\0"s;
  CHECK(summary_of(file_of("REDIS0012", "\x79\x40\1" + expiry + "\x6b\x80\1\2\3\4" + kLastKey)) ==
        "last@5 =v; ");
  CHECK(summary_of(file_of("REDIS0017", expiry + '\xf1' + kLastKey)) == "last@5 =v; ");
  const std::string metadata = "\xf3\1\x08\xf5\xc4\x28\5" + strings({"text"}) + '\0';
  CHECK(summary_of(file_of("REDIS0013", expiry + metadata + kLastKey)) ==
        "last@5 =v; left out the metadata KMT1 that a module attaches to keys; ");
  // In Valkey the same opcode means something else.
  const std::string slot_import = '\xf3' + strings({"job"}) + "\2\1\2\5\x40\xff";
  CHECK(summary_of(file_of("VALKEY080", slot_import + kLastKey))
            .starts_with("last =v; the server was importing slots"));
}

TEST_CASE("rdb file: it may be compressed as a whole") {
  std::mt19937 random(1);
  std::string value(300'000, 'x');
  for (size_t i = 0; i < value.size() / 2; ++i) value[i] = static_cast<char>(random());
  const std::string large = file_of("VALKEY081", key("k", value_of(Code::kString, {value})));
  const std::string small = without_checksum(file_of("VALKEY081", kLastKey));
  for (const auto compress : {in_lz4, in_zstd}) {
    CHECK((summary_of(compress(large)) == "k =" + value + "; "));
    const std::string file = compress(small);
    CHECK(summary_of(file) == "last =v; ");
    CHECK(summary_of(file + "SET k v\n").contains("more follows its end"));
    for (size_t size = 0; size < file.size(); ++size)
      CHECK(summary_of(file.substr(0, size)).ends_with(kEndsTooEarly));
  }
  std::string damaged = in_lz4(large);
  ++damaged[1000];
  CHECK(summary_of(damaged).ends_with("it cannot be decompressed: ERROR_contentChecksum_invalid"));
  CHECK(summary_of("VCS\1\3\0\1"s) == "torc does not know its codec 3");
  CHECK(summary_of("VCS\2\1\0\1"s) == "torc does not know its kind of compressed file");
}

TEST_CASE("rdb file: only one that is cut is said to end too early") {
  // Behind each first byte stands what looks like the length of a long string.
  for (int first = 0; first < 255; ++first) {
    for (const char* head : {"REDIS0009", "REDIS0017", "VALKEY081"}) {
      const std::string file = file_of(head, static_cast<char>(first) + "\x7f\xff"s + kLastKey);
      CAPTURE(first);
      CHECK_FALSE(summary_of(file).contains(kEndsTooEarly));
      CHECK_FALSE(summary_of(without_checksum(file)).contains(kEndsTooEarly));
    }
  }
  CHECK(summary_of(file_of("REDIS0009", key("k", "\x1e\1v"))) ==
        "torc does not know the type or opcode 30 of RDB version 9");
  CHECK(summary_of("REDIS0004" + kLastKey + '\xff') == "last =v; ");

  const std::string file = file_of("REDIS0017", kLastKey + kLastKey);
  for (size_t size = 0; size < file.size(); ++size)
    CHECK(summary_of(file.substr(0, size)).ends_with(kEndsTooEarly));
}

}  // namespace
}  // namespace torc::rdb::file_reader_test
