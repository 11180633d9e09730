using Raft.Actors.Common.Logging;
using Raft.Commands;

namespace Raft.Tests.Commands;

public sealed class ProgressTests
{
    [Theory]
    [InlineData(0, 0, 0, "0 MiB")]
    [InlineData(100, 0, 4, "100 MiB, 25.0 MiB/s")]
    [InlineData(100, 0.25, 4, "100 MiB, 25 %, 25.0 MiB/s, 12 s left")]
    [InlineData(100, 0.25, 200, "100 MiB, 25 %, 0.5 MiB/s, 10 min left")]
    [InlineData(100, 1, 4, "100 MiB, 100 %, 25.0 MiB/s")]
    public void Progress_has_the_rate_and_the_time_left_if_they_are_known(
        long mebibytes, double fraction, int seconds, string expected) =>
        Assert.Equal(expected, ProgressText.Describe(mebibytes << 20, fraction, TimeSpan.FromSeconds(seconds)));

    [Fact]
    public void Command_without_a_terminal_writes_a_line_every_five_seconds()
    {
        using var output = new StringWriter { NewLine = "|" };
        var report = ProgressBar.WriteLines(output, "restoring", new SecondPerReading());

        for (var step = 1; step <= 12; step++)
        {
            report(new ProgressReport((long)step << 20, step / 20.0));
        }

        Assert.Equal("restoring: 5 MiB, 25 %, 1.0 MiB/s, 15 s left|restoring: 10 MiB, 50 %, 1.0 MiB/s, 10 s left|", $"{output}");
    }

    private sealed class SecondPerReading : TimeProvider
    {
        private long _seconds;

        public override long TimestampFrequency => 1;

        public override long GetTimestamp() => _seconds++;
    }
}
