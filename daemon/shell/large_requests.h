// Keeps requests for large records from holding up a lane of the StorageQueue. Those whose
// heads are not cached come among the small ones. For the threads of the lanes.
#pragma once

#include <vector>

#include "storage/executor/batch_executor.h"
#include "storage/requests/request.h"

namespace torc::shell {

// A batch has given `results`, and left `rest`. If it has met a large record, those of the rest
// whose records seem large are answered, too, with kBusy. A read comes again in its own lane
// (RecordSeemsLarge), and a batch key by key.
void send_back_large(const storage::BatchExecutor& executor,
                     std::vector<storage::StorageRequest>& rest,
                     std::vector<storage::StorageResult>& results);
bool is_sent_back(const storage::StorageResult& result);

}  // namespace torc::shell
