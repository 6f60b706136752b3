#include "daemon/shell/lost_store.h"

#include <doctest/doctest.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <chrono>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <thread>

#include "storage/rocks/data_dir.h"
#include "tests/storage/temp_dir.h"

namespace torc::shell::lost_store_test {
namespace {

namespace fs = std::filesystem;

struct StoreDir {
  void write(const std::string& name) const { std::ofstream(fs::path(dir.path()) / name) << name; }
  bool has(const std::string& name) const { return fs::exists(fs::path(dir.path()) / name); }
  bool loses(const std::string& name) const {
    for (int i = 0; i < 1000 && has(name); ++i) {
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
    return !has(name);
  }

  storage::TempDir dir;
};

TEST_CASE("lost store: one that is in use is not set aside, even without its file LOCK") {
  StoreDir at;
  at.write("CURRENT");
  const storage::DirLock in_use(at.dir.path());
  CHECK(LostStore(at.dir.path()).set_aside("damage").code() == StatusCode::kInUse);
  CHECK(at.has("CURRENT"));
}

TEST_CASE("lost store: it is set aside whole, and the next one, an unfinished copy, is deleted") {
  StoreDir at;
  at.write("CURRENT");
  at.write("000007.sst");
  const auto strangers = {"users.toml", "10.0.0.1.key", "torcd.log", "PLACE", "LOCK"};
  for (const char* name : strangers) at.write(name);
  fs::create_directory(fs::path(at.dir.path()) / "lost+found");
  LostStore lost(at.dir.path());
  CHECK(!lost.reason());
  REQUIRE(lost.set_aside("the disk is old").ok());
  CHECK(lost.reason() == "the disk is old");
  CHECK(at.has("lost-store/000007.sst"));
  CHECK(!at.has("CURRENT"));

  for (const char* name : {"CURRENT", "IDENTITY", "000009.sst"}) at.write(name);
  lost.note_copy();
  REQUIRE(lost.set_aside("a table is damaged").ok());
  CHECK(lost.reason() == "the disk is old");
  CHECK(!at.has("CURRENT"));
  CHECK(!at.has("IDENTITY"));
  CHECK(!at.has("000009.sst"));
  CHECK(at.has("lost-store/CURRENT"));
  CHECK(at.has("lost+found"));
  for (const char* name : strangers) CHECK_MESSAGE(at.has(name), name);
}

TEST_CASE("lost store: if an operator puts another store in place of the copy, none is deleted") {
  StoreDir at;
  const fs::path dir = at.dir.path();
  at.write("IDENTITY");
  at.write("000007.sst");
  LostStore lost(dir);
  REQUIRE(lost.set_aside("CURRENT is missing").ok());
  std::ofstream(dir / "IDENTITY") << "of the copy";
  lost.note_copy();

  SUBCASE("the lost one, which still does not open") {
    for (const char* name : {"IDENTITY", "000007.sst"})
      fs::rename(dir / "lost-store" / name, dir / name);
    REQUIRE(lost.set_aside("again").ok());
    CHECK(at.has("lost-store/000007.sst"));
  }
  SUBCASE("an older one") {
    at.write("IDENTITY");
    at.write("000003.sst");
    SUBCASE("which serves") {
      lost.retire();
      CHECK(!lost.reason());
    }
    SUBCASE("which is lost as well") {
      REQUIRE(lost.set_aside("the disk is old").ok());
      CHECK(at.has("lost-store/000003.sst"));
    }
    CHECK(at.has("lost-store.1/000007.sst"));
  }
}

TEST_CASE("lost store: it makes room before the copy reaches the reserve, and the reason stays") {
  constexpr uint64_t kMiB = 1 << 20;
  CHECK(!LostStore::is_in_the_way(1000 * kMiB, 190 * kMiB, 600 * kMiB));
  CHECK(LostStore::is_in_the_way(1000 * kMiB, 170 * kMiB, 600 * kMiB));
  CHECK(!LostStore::is_in_the_way(kMiB, 40 * kMiB, 600 * kMiB));  // something else is
  CHECK(!LostStore::is_in_the_way(kMiB, 170 * kMiB, 600 * kMiB));
  CHECK(!LostStore::is_in_the_way(1000 * kMiB, 3100 * kMiB, 1'000'000 * kMiB));
  CHECK(LostStore::is_in_the_way(1000 * kMiB, 3000 * kMiB, 1'000'000 * kMiB));

  StoreDir at;
  at.write("CURRENT");
  REQUIRE(LostStore(at.dir.path()).set_aside("the disk is old").ok());
  LostStore lost(at.dir.path());
  lost.clear();
  CHECK(at.loses("lost-store/CURRENT"));
  CHECK(lost.reason() == "the disk is old");
  lost.retire();
  CHECK(at.loses("lost-store"));
}

TEST_CASE("lost store: beside a whole copy the last one is kept for a day, if there is room") {
  constexpr uint64_t kGiB = 1 << 30;
  StoreDir at;
  const auto lose = [&](LostStore& lost, const std::string& table) {
    at.write(table);
    REQUIRE(lost.set_aside("CURRENT is missing").ok());
    lost.retire();
  };
  LostStore first(at.dir.path());
  lose(first, "000007.sst");
  CHECK(!first.reason());
  CHECK(at.has("lost-store.old/000007.sst"));
  CHECK(first.room_advice().contains("lost-store.old holds 1 MiB"));

  LostStore lost(at.dir.path());
  Instant now{};
  const auto pass = [&](Duration time, uint64_t free_gib = 50) {
    lost.expire_old(free_gib * kGiB, 100 * kGiB, now += time);
  };
  pass({});
  pass(2 * LostStore::kKeepOld);  // a suspension
  for (int minute = 2; minute < 24 * 60; ++minute) pass(std::chrono::minutes(1));
  REQUIRE(at.has("lost-store.old/000007.sst"));
  SUBCASE("the day is over") {
    pass(std::chrono::minutes(1));
    CHECK(!at.has("lost-store.old"));
    CHECK(at.loses("lost-store.trash.1"));
  }
  SUBCASE("the disk fills up") {
    pass({}, 3);
    CHECK(!at.has("lost-store.old"));
  }
  SUBCASE("an operator has moved it, and left a link") {
    const fs::path dir = at.dir.path();
    fs::rename(dir / "lost-store.old", dir / "saved");
    fs::create_symlink(dir / "saved", dir / "lost-store.old");
    pass(std::chrono::minutes(1));
    CHECK(at.loses("lost-store.trash.1"));
    CHECK(at.has("saved/000007.sst"));
  }
  SUBCASE("a link that leads nowhere does not hold up the next one") {
    const fs::path dir = at.dir.path();
    fs::remove_all(dir / "lost-store.old");
    fs::create_symlink(dir / "gone", dir / "lost-store.old");
    lose(lost, "000009.sst");
    CHECK(at.has("lost-store.old/000009.sst"));
  }
  SUBCASE("a store without records does not take its place") {
    lose(lost, "CURRENT");
    CHECK(at.loses("lost-store"));
    CHECK(at.has("lost-store.old/000007.sst"));
  }
  SUBCASE("the next one does") {
    lose(lost, "000009.sst");
    CHECK(!lost.reason());  // it does not wait for the deletion, which can fail
    CHECK(at.has("lost-store.old/000009.sst"));
    CHECK(at.loses("lost-store.trash.1"));
  }
}

TEST_CASE("lost store: a huge note is not read") {
  StoreDir at;
  LostStore lost(at.dir.path());
  REQUIRE(lost.set_aside("old").ok());
  fs::resize_file(fs::path(lost.path()) / "REASON", 100 << 20);
  CHECK(lost.reason().value().size() < 100);
}

TEST_CASE("lost store: a place with a flipped bit gives no other name") {
  StoreDir at;
  pb::Place place;
  place.set_name("n3");
  LostStore lost(at.dir.path());
  lost.set_place(place);
  REQUIRE(lost.place()->name() == "n3");
  std::fstream(fs::path(at.dir.path()) / "PLACE").seekp(3).put('2');
  CHECK_FALSE(lost.place());
}

TEST_CASE(
    "lost store: a place that was cut short is used only if nothing but its checksum is lost") {
  StoreDir at;
  pb::Place place;
  place.set_name("n3");
  place.add_others("somewhere");
  place.set_node_id(7);
  LostStore lost(at.dir.path());
  lost.set_place(place);
  const fs::path file = fs::path(at.dir.path()) / "PLACE";
  for (auto size = fs::file_size(file); size-- > 0;) {
    fs::resize_file(file, size);
    CHECK(lost.place().has_value() == (size == place.ByteSizeLong()));
  }
}

TEST_CASE("lost store: after a crash half-way the rest follows") {
  StoreDir at;
  fs::create_directory(fs::path(at.dir.path()) / "lost-store.new");
  at.write("lost-store.new/REASON");
  at.write("lost-store.new/CURRENT");
  at.write("000007.sst");
  LostStore lost(at.dir.path());
  lost.drop_void_draft();
  CHECK(lost.is_unfinished());
  REQUIRE(lost.set_aside("again").ok());
  CHECK(!lost.is_unfinished());
  CHECK(lost.reason() == "lost-store.new/REASON");
  CHECK(at.has("lost-store/CURRENT"));
  CHECK(at.has("lost-store/000007.sst"));
}

TEST_CASE("lost store: after such a crash, a whole store in the data directory stays there") {
  for (const bool has_moved : {false, true}) {
    StoreDir at;
    fs::create_directory(fs::path(at.dir.path()) / "lost-store.new");
    at.write("lost-store.new/REASON");
    if (has_moved) at.write("lost-store.new/000007.sst");
    at.write("CURRENT");
    LostStore lost(at.dir.path());
    lost.drop_void_draft();
    CHECK(!lost.is_unfinished());
    CHECK(at.has("CURRENT"));
    CHECK(at.has("lost-store.1/000007.sst") == has_moved);
  }
}

TEST_CASE("lost store: a link that leads nowhere is not in its way") {
  StoreDir at;
  at.write("CURRENT");
  fs::create_symlink("nowhere", fs::path(at.dir.path()) / "lost-store");
  REQUIRE(LostStore(at.dir.path()).set_aside("why").ok());
  CHECK(at.has("lost-store/CURRENT"));
  CHECK(fs::is_symlink(fs::path(at.dir.path()) / "lost-store.1"));
}

TEST_CASE("lost store: the place is remembered while the daemon is a member") {
  StoreDir at;
  LostStore lost(at.dir.path());
  CHECK(!lost.place());
  pb::Place place;
  place.set_name("n2");
  place.add_others("somewhere");
  lost.set_place(place);
  lost.set_place(pb::Place());  // as long as it is no member again
  REQUIRE(lost.place());
  CHECK(lost.place()->others(0) == "somewhere");
  REQUIRE(lost.set_aside("old").ok());
  CHECK(lost.place());
}

TEST_CASE("lost store: nobody has to wait for a place that cannot be written yet") {
  StoreDir at;
  LostStore lost(at.dir.path());
  const fs::path draft = fs::path(at.dir.path()) / "PLACE.new";
  at.write("PLACE.new");
  // To open a file for writing waits while it is leased. SIGURG, which tells of that, is ignored.
  const int lease = ::open(draft.c_str(), O_RDONLY | O_CLOEXEC);
  REQUIRE(::fcntl(lease, F_SETSIG, SIGURG) == 0);
  REQUIRE(::fcntl(lease, F_SETLEASE, F_RDLCK) == 0);
  pb::Place place;
  place.set_name("n2");
  auto call = std::async(std::launch::async, [&] { lost.set_place_soon(place); });
  CHECK(call.wait_for(std::chrono::seconds(10)) == std::future_status::ready);
  CHECK_FALSE(at.has("PLACE"));
  ::close(lease);
  REQUIRE(at.loses("PLACE.new"));
  CHECK(lost.place().value().name() == "n2");
}

}  // namespace
}  // namespace torc::shell::lost_store_test
