# What a program tells failover_test. ../README.md describes the lines.
module Journal
  extend self

  def now = Process.clock_gettime(Process::CLOCK_REALTIME, :millisecond)
  def note(word, *fields) = $stdout.syswrite("#{["@", word, now, *fields].join(" ")}\n")

  def attempt
    began = now
    note("done", began, yield(began))
    began
  rescue StandardError => e
    note("error", e.inspect)
    nil
  end

  def count(&increment)
    loop do
      attempt(&increment)
      sleep 0.2
    end
  end

  def produce(queue, &add)
    added = []
    loop do
      ran = File.binread("#{queue}.log")
      has_room = added.size < 3 || added.last(3).any? { |began| ran.include?(" #{began}\n") }
      added.push(*attempt(&add)) if has_room && File.exist?("adding")
      sleep 0.4
    end
  end
end
