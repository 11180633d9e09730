using Akka.Event;
using Raft.Actors.Common.Logging;
using Raft.Host.Telemetry;

namespace Raft.Tests.Host.Telemetry;

public sealed class LogLineTests
{
    [Fact]
    public void Log_event_and_its_exception_are_written_on_one_line()
    {
        var log = new Error(
            new InvalidOperationException("a\nb"),
            "[akka://raft/user/raft-kv/node#12]",
            typeof(LogLineTests),
            "failed\nbadly");

        var line = Line(log);

        Assert.DoesNotContain('\n', line);
        Assert.Contains(
            "ERROR n1 failed | badly | System.InvalidOperationException: a | b",
            line,
            StringComparison.Ordinal);
    }

    [Fact]
    public void Remoting_messages_are_logged_without_their_stack_trace()
    {
        var log = new Warning(
            "[akka://raft/system/endpointManager/writer-1]", typeof(LogLineTests), "peer is gone\n   at Somewhere()");

        Assert.EndsWith("WARN  n1 peer is gone", Line(log), StringComparison.Ordinal);
    }

    [Fact]
    public void Preformatted_remoting_warnings_are_rate_limited_whatever_their_wording()
    {
        var warnings = new RemoteWarnings();
        var events = Enumerable.Range(0, 1000).Select(static port => new Warning("remoting", typeof(LogLineTests), $"at {port}"));

        Assert.Equal(RemoteWarnings.MaxMessagesPerTemplate, events.Count(log => warnings.ShouldLog(log, out _)));
    }

    [Fact]
    public void Shortened_error_of_remoting_keeps_its_cause()
    {
        var cause = new IOException("failed to write", new InvalidDataException("the payload has 200000 bytes"));
        var log = new Error(cause, "remoting", typeof(LogLineTests), "Association error");

        Assert.Equal("Association error: the payload has 200000 bytes", RemoteWarnings.Shorten(log, 0).Message);
    }

    [Fact]
    public void Certificate_validation_failure_is_logged_with_its_reason()
    {
        var log = new Warning(
            "[akka://raft/system/endpointManager/x]",
            typeof(LogLineTests),
            "Certificate chain validation failed for [::1]:5:\n  untrusted root\n  more");
        Assert.EndsWith("failed for [::1]:5: untrusted root", Line(log), StringComparison.Ordinal);
    }

    [Fact]
    public void Untrusted_text_is_truncated_and_its_control_characters_are_replaced()
    {
        var log = new Warning("[akka://raft/user/x]", typeof(LogLineTests), "\u001b[2J\u0007" + new string('x', 100_000));

        var line = Line(log);

        Assert.Contains("?[2J?xxx", line, StringComparison.Ordinal);
        Assert.Equal(LineFormatter.MaxLength + 1, line.Length);
        Assert.DoesNotContain(line, char.IsControl);
    }

    [Fact]
    public void Distinct_warnings_with_the_same_template_are_rate_limited()
    {
        var warnings = new RemoteWarnings();
        var start = DateTime.UnixEpoch;
        var written = Enumerable.Range(0, 10_000).Count(number => Write($"format {number}", start));
        Assert.Equal(RemoteWarnings.MaxMessagesPerTemplate, written);
        Assert.False(Write("format 0", start.AddSeconds(29)));

        // Another template has its own quota, and a suppressed message is logged again after its interval.
        Assert.True(warnings.ShouldLog("gated {0}", "gated n1", start, out _));
        Assert.True(warnings.ShouldLog("format {0}", "format 0", start.AddSeconds(31), out var suppressed));
        Assert.Equal(1, suppressed);

        bool Write(string text, DateTime now) => warnings.ShouldLog("format {0}", text, now, out _);
    }

    private static string Line(LogEvent log)
    {
        var shortened = RemoteWarnings.Shorten(log, suppressed: 0);
        var level = log is Error ? Microsoft.Extensions.Logging.LogLevel.Error : Microsoft.Extensions.Logging.LogLevel.Warning;
        return new LineFormatter("n1").Format(level, $"{shortened.Message}", shortened.Cause);
    }
}
