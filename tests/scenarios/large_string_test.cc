// Stories of strings that lie in pages. Random faults meet them in sim/atomic_workload.
#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <vector>

#include "tests/scenarios/write_story.h"
#include "tests/sim/copies.h"
#include "tests/sim/sim_session.h"

namespace torc::sim::large_string_test {
namespace {

using std::chrono::seconds;

node::Request on_text(const Words& words) {
  return calls_on({"text"}, {words});
}

// Sends the commands at once, through a session. `answers` gets the words of each reply.
void send_pipeline(Story& story, size_t i, uint32_t id, const std::string& commands,
                   SessionFigures& figures, std::vector<Words>& answers) {
  SimSession::Client client{
      .bytes = commands,
      .on_reply = [&answers](std::string_view reply) { answers.push_back(words_in(reply)); },
      .on_end = [](bool /*has_died*/) {}};
  std::make_shared<SimSession>(SimSession::World{story, figures}, i, id, SessionShape(), client)
      ->start();
}

TEST_CASE("large strings: a write whose daemon dies at any moment happens whole or not at all") {
  Story story;
  story.form();
  std::string text(300, '.');
  size_t happened = 0;
  constexpr size_t kRounds = 24;
  for (size_t round = 0; round < kRounds; ++round) {
    CAPTURE(round);
    const size_t dying = round % 3;
    const size_t other = (round + 1) % 3;
    // So that some move it into pages, and others make a checkpoint.
    if (round % 4 == 0) REQUIRE(story.set(other, "text", text) == "OK");
    const std::string part(100, static_cast<char>('a' + round));
    const size_t offset = round * 37 % 200;
    const std::string changed = std::string(text).replace(offset, part.size(), part);
    story.submit(dying, on_text({"SETRANGE", "text", std::to_string(offset), part}),
                 [](const node::Reply* /*reply*/) {});
    story.run_for(std::chrono::microseconds(20 * round * round));
    story.crash(dying);
    story.run_for(seconds(10));
    // A write ends what the dead one has left.
    REQUIRE(heard_of(story.call(other, on_text({"APPEND", "text", ""}))) == "300");
    const std::string found = story.read(other, "text");
    REQUIRE((found == text || found == changed));
    happened += found == changed;
    text = found;
    story.start(dying);
    story.settle();
    CHECK(story.read(dying, "text") == text);
  }
  CHECK(happened > 0);
  CHECK(happened < kRounds);
  story.run_for(seconds(180));
  CHECK(find_leftover(story) == "");
}

TEST_CASE("large strings: an owner that has missed the pages gets them, and the old ones go") {
  Story story;
  story.form();
  story.crash(2);
  for (const char letter : {'x', 'y'}) {
    REQUIRE(story.set(0, "text", "v") == "OK");
    REQUIRE(heard_of(story.call(0, on_text({"APPEND", "text", std::string(400, letter)}))) ==
            "401");
  }
  story.start(2);
  story.settle();
  story.run_for(seconds(180));
  CHECK(find_leftover(story) == "");
  story.crash(0);
  story.crash(1);
  story.run_for(seconds(10));
  SessionFigures figures;
  std::vector<Words> answers;
  send_pipeline(story, 2, 7, "TORC.GET text LEVEL one\r\n", figures, answers);
  story.run_for(seconds(5));
  CHECK(answers == std::vector<Words>{Words{"v" + std::string(400, 'y')}});
}

TEST_CASE("large strings: a read that finds pages keeps its place in a pipeline") {
  Story story;
  story.form();
  const std::string text(100, 'a');
  story.set(0, "text", "a");
  story.set(0, "small", "1");
  story.call(0, on_text({"APPEND", "text", text.substr(1)}));
  SessionFigures figures;
  std::vector<Words> answers;
  send_pipeline(story, 1, 7,
                "GET text\r\nGET text\r\nGET small\r\nAPPEND text b\r\nSTRLEN text\r\n"
                "GETRANGE text -2 -1\r\nSTRLEN small\r\nAPPEND text c\r\nMGET text\r\n"
                "TORC.GET text WITHEXPIRY\r\nTYPE text\r\nSET text v\r\nGET text\r\n",
                figures, answers);
  story.run_for(seconds(5));
  CHECK(answers == std::vector<Words>{{text},
                                      {text},
                                      {"1"},
                                      {"101"},
                                      {"101"},
                                      {"ab"},
                                      {"1"},
                                      {"102"},
                                      {text + "bc"},
                                      {text + "bc", "-1"},
                                      {"string"},
                                      {"OK"},
                                      {"v"}});
}

}  // namespace
}  // namespace torc::sim::large_string_test
