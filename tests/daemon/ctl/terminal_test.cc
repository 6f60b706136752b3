#include "daemon/ctl/terminal.h"

#include <doctest/doctest.h>

namespace torc::ctl::terminal_test {
namespace {

TEST_CASE("terminal: what it would obey or hide is escaped, and other text stays") {
  CHECK(printable("Zürich 東京 🙂") == "Zürich 東京 🙂");
  CHECK(printable("a\r\n\x7f\\") == R"(a\x0d\x0a\x7f\\)");
  CHECK(printable("\xc2\x9b") == R"(\xc2\x9b)");          // begins a control sequence
  CHECK(printable("\xe2\x80\x8f") == R"(\xe2\x80\x8f)");  // right to left
  CHECK(printable("\xc1\x81\xff\xe2\x80") == R"(\xc1\x81\xff\xe2\x80)");  // no UTF-8
}

TEST_CASE("terminal: a long sentence goes on behind its label") {
  CHECK(wrap_lines("ALARM  n2: its disk is nearly full\nok\n", 19) ==
        "ALARM  n2: its disk\n"
        "       is nearly\n"
        "       full\n"
        "ok\n");
  CHECK(wrap_lines("all keys can be read", 10) == "all keys\ncan be\nread");
}

TEST_CASE("terminal: lines that fit, and words that do not, stay as they are") {
  CHECK(wrap_lines("NAME  STATE\n\nn1    alive\n", 11) == "NAME  STATE\n\nn1    alive\n");
  CHECK(wrap_lines("in /var/lib/torc or /srv/torc", 5) == "in\n/var/lib/torc\nor\n/srv/torc");
  CHECK(wrap_lines("", 1).empty());
}

}  // namespace
}  // namespace torc::ctl::terminal_test
