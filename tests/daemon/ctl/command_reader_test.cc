#include "daemon/ctl/command_reader.h"

#include <doctest/doctest.h>

#include "daemon/ctl/files.h"

namespace torc::ctl::command_reader_test {
namespace {

using Lines = std::vector<std::string>;

// "LINE|WORD|WORD!FLAW" for each command, and then the error, if there is one.
Lines read_all(std::string text) {
  const File file(fmemopen(text.data(), text.size(), "rb"));
  CommandReader reader(file.get());
  Lines lines;
  while (true) {
    const auto command = reader.next();
    if (!command) lines.push_back(command.error());
    if (!command || !*command) return lines;
    std::string line = std::to_string((*command)->line);
    for (const std::string& word : (*command)->words) line += "|" + word;
    lines.push_back((*command)->flaw.empty() ? line : line + "!" + (*command)->flaw);
  }
}

TEST_CASE("command reader: both forms mix, and lines inside values count") {
  CHECK(read_all("\xEF\xBB\xBF*2\r\n$1\r\na\r\n$4\r\nb\r\n\n\r\n\r\n \t\n c  d\r\n*0\r\ne") ==
        Lines{"1|a|b\r\n\n", "10|c|d", "12|e"});
  CHECK(read_all("\xEF\xBB\xBF").empty());
}

TEST_CASE("command reader: quotes are those of redis-cli") {
  CHECK(read_all(R"("a b" "" "\x41\n\"\\\q\xZ1" x"y z")") == Lines{"1|a b||A\n\"\\qxZ1|xy z"});
  CHECK(read_all(R"('a\n"' 'it\'s' back\slash)") == Lines{R"(1|a\n"|it's|back\slash)"});
}

TEST_CASE("command reader: a line with bad quotes does not hide the next") {
  CHECK(read_all("SET k \"open\nSET j 'a'b\nSET i \"\\\nlast\n") ==
        Lines{"1|SET|k!a quote is not closed", "2|SET|j!a blank must follow a closing quote",
              "3|SET|i!a quote is not closed", "4|last"});
}

TEST_CASE("command reader: after a broken array no value is taken for a command") {
  const std::string start = "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n";
  CHECK(read_all(start + "$9\r\nab") ==
        Lines{"line 1: the input ends in the middle of a command (key \"k\")"});
  CHECK(read_all(start + "$1\r\nab\r\nSET a b\n") ==
        Lines{"line 1: a word does not have the 1 bytes that it declares (key \"k\")"});
  CHECK(read_all(start + "$99999999999\r\n").back().contains("longer than 512 MiB"));
  CHECK(read_all(start + "$-1\r\n").back().contains("expected $LENGTH"));
  CHECK(read_all("*3\n$3\nSET\n").back().contains("expected *COUNT and CRLF"));
  CHECK(read_all("*1\r\n$1\r\na\r\n$7\r\nSET a b\r\n") ==
        Lines{"1|a", "line 4: the command before it has more words than it declares"});
}

TEST_CASE("command reader: files of other kinds are named") {
  CHECK(read_all("\x1f\x8b\x08").back().contains("zcat"));
  CHECK(read_all("\xff\xfeS").back().contains("UTF-16"));
}

TEST_CASE("command reader: a quoted word reads back as it was") {
  std::string word;
  for (int byte = 0; byte < 256; byte += 3) word += static_cast<char>(byte);
  word += "\"\\\n";
  CHECK(read_all(quoted_word(word)) == Lines{"1|" + word});
  CHECK(quoted_word(std::string(101, 'k')) == '"' + std::string(100, 'k') + "\"...");
}

}  // namespace
}  // namespace torc::ctl::command_reader_test
