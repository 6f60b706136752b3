#include "daemon/ctl/backup/part_puller.h"

#include <absl/strings/escaping.h>

#include <algorithm>
#include <format>
#include <thread>
#include <utility>

#include "daemon/ctl/migration_text.h"
#include "storage/engine/backup.h"
#include "storage/engine/file_checksum.h"
#include "storage/rocks/checkpoint_reader.h"

namespace torc::ctl {
namespace {

// For CHECKSUM, a member reads a whole file.
constexpr int kPullTimeoutS = 120;
// Under a limit, a member sends so many pieces each second at most.
constexpr uint64_t kPiecesPerSecond = 10;
constexpr uint64_t kRecordsCountedAtOnce = 1000;
// All parts are read at once, and a process often may open only 1024 files.
constexpr int kReadBackFilesMax = 20;

}  // namespace

Outcome PartPuller::pull(const Holder& holder, const std::string& owner) {
  auto member = client_.connect_to(holder.address);
  if (!member) return std::unexpected(member.error());
  member->wait_up_to(kPullTimeoutS);
  auto files = list_files(*member);
  if (!files) return std::unexpected(files.error());
  Manifest::Part part{owner, *std::move(files)};
  for (Manifest::File& file : part.files) {
    if (is_interrupted_) return std::unexpected("interrupted");
    if (file.bytes > Manifest::File::kInlineBytesMax && folder_.has_sound(file)) {
      count(found_bytes_, file.bytes);
    } else if (Outcome fetched = fetch(*member, file); !fetched) {
      return fetched;
    }
  }
  if (Outcome read = read_back(part); !read) return read;
  const std::scoped_lock lock(mutex_);
  parts_.insert(std::ranges::upper_bound(parts_, owner, {}, &Manifest::Part::member), part);
  return {};
}

// All checksums come before the first file, so that a run which then fails knows what to keep.
std::expected<std::vector<Manifest::File>, std::string> PartPuller::list_files(Client& member) {
  const auto listed = member.run({"TORC.BACKUP", "FILES", folder_.pull_name()});
  if (!listed) return std::unexpected(listed.error());
  const auto sizes = Holder::Json::parse(text_of(**listed), nullptr, false);
  if (!sizes.is_object() || !std::ranges::all_of(sizes, &Holder::Json::is_number_unsigned))
    return std::unexpected("its list of files is not understood");
  std::vector<Manifest::File> files;
  for (const auto& [name, bytes] : sizes.items()) {
    if (is_interrupted_) return std::unexpected("interrupted");
    const auto checksum = member.run({"TORC.BACKUP", "CHECKSUM", folder_.pull_name(), name});
    if (!checksum) return std::unexpected(checksum.error());
    const Manifest::File& file =
        files.emplace_back(name, bytes.get<uint64_t>(), std::string(text_of(**checksum)));
    if (!file.is_plain()) return std::unexpected("it lists a file that no part can have");
    count(total_bytes_, file.bytes);
    const std::scoped_lock lock(mutex_);
    wanted_.insert(file.checksum);
  }
  return files;
}

Outcome PartPuller::fetch(Client& member, Manifest::File& file) {
  if (file.bytes <= Manifest::File::kInlineBytesMax) {
    std::string content;
    const Outcome received = receive(member, file, [&](std::string_view piece) {
      content += piece;
      return Outcome();
    });
    file.base64 = absl::Base64Escape(content);
    return received;
  }
  OutputFile output;
  if (Outcome begun = folder_.begin(file, output); !begun) return begun;
  const Outcome received = receive(member, file, std::bind_front(&OutputFile::append, &output));
  return received ? output.commit() : received;
}

Outcome PartPuller::receive(Client& member, const Manifest::File& file,
                            const std::function<Outcome(std::string_view piece)>& take) {
  const uint64_t piece_bytes = std::clamp<uint64_t>(rate_.value_or(UINT64_MAX) / kPiecesPerSecond,
                                                    1, storage::BackupStep::kReadBytesMax);
  storage::FileChecksum checksum;
  for (uint64_t offset = 0; offset < file.bytes; offset += piece_bytes) {
    const uint64_t bytes = std::min(piece_bytes, file.bytes - offset);
    wait_to_send(bytes);
    if (is_interrupted_) return std::unexpected("interrupted");
    const auto reply = member.run({"TORC.BACKUP", "READ", folder_.pull_name(), file.name,
                                   std::to_string(offset), std::to_string(bytes)});
    if (!reply) return std::unexpected(reply.error());
    const std::string_view piece = text_of(**reply);
    if (piece.size() != bytes) return std::unexpected(file.name + " has changed its size");
    checksum.add(piece);
    if (Outcome taken = take(piece); !taken) return taken;
    count(sent_bytes_, bytes);
  }
  if (checksum.text() == file.checksum) return {};
  return std::unexpected(file.name + " has arrived with a wrong checksum");
}

// Reads the part as a restore does. A file that the member's disk has damaged since the checkpoint
// has the checksum that the member tells, but not those that its blocks were written with.
Outcome PartPuller::read_back(const Manifest::Part& part) {
  using Reader = storage::CheckpointReader;
  const auto failure = [](const Status& status) {
    return std::unexpected("its part cannot be read back: " + status.message());
  };
  PartDirs linked;
  if (Outcome made = linked.link(folder_, part); !made) return made;
  const std::string& dir = linked.dirs().front();
  if (const auto about = Reader::about(dir); !about) return failure(about.error());
  const auto store = Reader::open(dir, Reader::Logs::kIgnore, kReadBackFilesMax);
  if (!store) return failure(store.error());
  uint64_t records = 0;
  const Status read = (*store)->scan({}, {}, [&](std::string_view, std::string_view) {
    if (++records % kRecordsCountedAtOnce == 0) count(read_records_, kRecordsCountedAtOnce);
    return !is_interrupted_;
  });
  if (!read.ok()) return failure(read);
  return is_interrupted_ ? std::unexpected("interrupted") : Outcome();
}

void PartPuller::wait_to_send(uint64_t bytes) {
  if (!rate_) return;
  std::unique_lock lock(mutex_);
  const auto turn = std::max(paid_until_, std::chrono::steady_clock::now());
  paid_until_ = turn + std::chrono::nanoseconds(bytes * std::nano::den / *rate_);
  lock.unlock();
  std::this_thread::sleep_until(turn);
}

void PartPuller::count(uint64_t& counter, uint64_t amount) {
  const std::scoped_lock lock(mutex_);
  counter += amount;
  if (!progress_.is_due()) return;
  progress_.show(std::format("{} of {} are here, {} were sent, {} records were read back",
                             bytes_text(found_bytes_ + sent_bytes_), bytes_text(total_bytes_),
                             bytes_text(sent_bytes_), read_records_));
}

}  // namespace torc::ctl
