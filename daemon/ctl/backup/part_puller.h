// PartPuller: copies the parts of a backup from their members into a BackupFolder, and verifies
// them there. It fetches only the files of which the folder has no sound copy. pull() runs on a
// thread for each member; the limit of the rate and the line of progress are for all of them
// together.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/ctl/backup/backup_folder.h"
#include "daemon/ctl/backup/holder.h"
#include "daemon/ctl/transfer/progress.h"

namespace torc::ctl {

class PartPuller {
 public:
  // `rate` is in bytes per second.
  PartPuller(const Client& client, const BackupFolder& folder, std::optional<uint64_t> rate,
             const std::atomic<bool>& is_interrupted)
      : client_(client), folder_(folder), rate_(rate), is_interrupted_(is_interrupted) {}

  // A TakePart (part_maker.h).
  Outcome pull(const Holder& holder, const std::string& owner);

  // REQUIRES for these three: no pull() is running.
  const std::vector<Manifest::Part>& parts() const { return parts_; }
  uint64_t sent_bytes() const { return sent_bytes_; }
  // The checksums that the members have told, also those whose pull has then failed.
  const std::set<std::string>& wanted() const { return wanted_; }

 private:
  std::expected<std::vector<Manifest::File>, std::string> list_files(Client& member);
  Outcome fetch(Client& member, Manifest::File& file);
  Outcome receive(Client& member, const Manifest::File& file,
                  const std::function<Outcome(std::string_view piece)>& take);
  Outcome read_back(const Manifest::Part& part);
  void wait_to_send(uint64_t bytes);
  void count(uint64_t& counter, uint64_t amount);

  const Client& client_;
  const BackupFolder& folder_;
  const std::optional<uint64_t> rate_;
  const std::atomic<bool>& is_interrupted_;

  std::mutex mutex_;  // guards all that follows
  std::vector<Manifest::Part> parts_;
  std::set<std::string> wanted_;
  std::chrono::steady_clock::time_point paid_until_;  // for the bytes so far, at the rate
  uint64_t total_bytes_ = 0;
  uint64_t found_bytes_ = 0;  // of files that the folder had
  uint64_t sent_bytes_ = 0;
  uint64_t read_records_ = 0;
  Progress progress_;
};

}  // namespace torc::ctl
