# Sidekiq. A worker loads this file; as a program it adds jobs.
require_relative "journal"
require_relative "manual_sidekiq"

class Job
  include Sidekiq::Worker
  def perform(began) = Journal.note("done", began)
end

Journal.produce { |began| Job.perform_async(began) } unless Sidekiq.server?
