using Akka.Event;
using Raft.Actors.Common.Logging;
using Raft.Host.Telemetry;

namespace Raft.Tests.Host;

public sealed class LineLoggerTests
{
    [Fact]
    public void Log_event_and_its_exception_are_written_on_one_line()
    {
        var log = new Error(
            new InvalidOperationException("a\nb"),
            "[akka://raft/user/raft-kv/node#12]",
            typeof(LineLoggerTests),
            "failed\nbadly");

        var line = LineLogger.Line(log, "n1");

        Assert.DoesNotContain('\n', line);
        Assert.Contains(
            "ERROR n1 /user/raft-kv/node: failed | badly | System.InvalidOperationException: a | b",
            line,
            StringComparison.Ordinal);
    }

    [Fact]
    public void Remoting_messages_are_logged_without_their_stack_trace()
    {
        var log = new Warning(
            "[akka://raft/system/endpointManager/writer-1]", typeof(LineLoggerTests), "peer is gone\n   at Somewhere()");

        Assert.EndsWith("WARN  n1 remoting: peer is gone", LineLogger.Line(log, "n1"), StringComparison.Ordinal);
    }

    [Fact]
    public void Remoting_warnings_are_deduplicated_across_connections_but_not_across_peers()
    {
        Assert.Equal(
            RemoteWarnings.StripConnectionDetails(
                "TLS handshake failed on channel [[::ffff:127.0.0.1]:29481->[::ffff:127.0.0.1]:56098](Id=449c6667)"),
            RemoteWarnings.StripConnectionDetails(
                "TLS handshake failed on channel [[::ffff:127.0.0.1]:29481->[::ffff:127.0.0.1]:56110](Id=10c41749)"));
        Assert.NotEqual(
            RemoteWarnings.StripConnectionDetails("Association with remote system akka.tcp://raft@127.0.0.1:4053 has failed"),
            RemoteWarnings.StripConnectionDetails("Association with remote system akka.tcp://raft@127.0.0.1:4054 has failed"));
    }

    [Fact]
    public void Certificate_validation_failure_is_logged_with_its_reason()
    {
        var log = new Warning(
            "[akka://raft/system/endpointManager/x]",
            typeof(LineLoggerTests),
            "Certificate chain validation failed for [::1]:5:\n  untrusted root\n  more");
        Assert.EndsWith("failed for [::1]:5: untrusted root", LineLogger.Line(log, "n1"), StringComparison.Ordinal);
    }

    [Fact]
    public void Untrusted_text_is_truncated_and_its_control_characters_are_replaced()
    {
        var log = new Warning("[akka://raft/user/x]", typeof(LineLoggerTests), "\u001b[2J\u0007" + new string('x', 100_000));

        var line = LineLogger.Line(log, "n1");

        Assert.Contains("/user/x: ?[2J?xxx", line, StringComparison.Ordinal);
        Assert.Equal(LineLogger.MaxLength + 1, line.Length);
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

    [Fact]
    public void JSON_line_contains_the_message_template_and_its_values()
    {
        var log = new Error(
            new InvalidOperationException("a\nb"),
            "[akka://raft/user/raft-kv/node#1]",
            typeof(LineLoggerTests),
            new SemanticMessage("{Server} leads term {Term}", "n1", 7));
        using var line = System.Text.Json.JsonDocument.Parse(JsonLine.Format(log, "n1"));
        Assert.Equal(
            ("error", "/user/raft-kv/node", "n1 leads term 7", "{Server} leads term {Term}", "7"),
            (Text("level"), Text("source"), Text("message"), Text("template"),
                line.RootElement.GetProperty("values").GetProperty("Term").GetString()));

        string? Text(string name) => line.RootElement.GetProperty(name).GetString();
    }

    private sealed class SemanticMessage(string format, params object[] values)
        : LogMessage(SemanticLogMessageFormatter.Instance, format)
    {
        public override IEnumerable<object> Parameters() => values;

        public override string Unformatted() => Format;

        public override string ToString() => Formatter.Format(Format, values);
    }
}
