# What a program tells failover_test. ../README.md describes the lines.
module Journal
  extend self

  def now = Process.clock_gettime(Process::CLOCK_REALTIME, :millisecond)
  def note(word, *fields) = $stdout.syswrite("#{["@", word, now, *fields].join(" ")}\n")

  def attempt
    began = now
    note("done", began, yield(began))
  rescue StandardError => e
    note("error", e.inspect)
  end

  def count(&increment)
    loop do
      attempt(&increment)
      sleep 0.1
    end
  end

  def produce(&add)
    loop do
      attempt(&add) if File.exist?("adding")
      sleep 0.3
    end
  end
end
