# Sidekiq. A worker loads this file; as a program it adds jobs.
require_relative "journal"
require_relative "manual_sidekiq"

Redis.silence_deprecations = true # of Sidekiq's own calls

class Job
  include Sidekiq::Worker
  def perform(began) = Journal.note("done", began)
end

Journal.produce("Sidekiq") { |began| Job.perform_async(began) } unless Sidekiq.server?
