using Microsoft.Extensions.Time.Testing;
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
    public async Task Command_without_a_terminal_writes_a_line_every_five_seconds() => Assert.Equal(
        ["restoring: 4 MiB, 20 %, 1.0 MiB/s, 16 s left", "restoring: 9 MiB, 45 %, 1.0 MiB/s, 11 s left"],
        await GetLinesAsync([1, 1, 1, 1, 1, 1, 1, 1, 1, 1]));

    /// <summary>For example, the group may still hold the upload of a client that crashed.</summary>
    [Fact]
    public async Task Stall_is_shown_and_does_not_distort_the_estimate() => Assert.Equal(
        [
            "restoring: 0 MiB, waiting for 5 s",
            "restoring: 0 MiB, waiting for 10 s",
            "restoring: 5 MiB, 25 %, 1.3 MiB/s, 12 s left",
        ],
        await GetLinesAsync([10, 1, 1, 1, 1, 1]));

    [Fact]
    public async Task Time_left_of_a_step_does_not_count_the_earlier_steps()
    {
        using var output = new StringWriter();
        var time = new FakeTimeProvider();
        await new ProgressBar("connecting", time).WriteLinesAsync(output, report =>
        {
            (string, double)[] reports = [("reading", 0.2), ("reading", 0.6), ("replaying", 0), ("replaying", 0.1)];
            foreach (var (activity, fraction) in reports)
            {
                time.Advance(TimeSpan.FromSeconds(1));
                report(new ProgressReport(0, fraction, activity, IsStep: true));
            }

            time.Advance(TimeSpan.FromSeconds(1));
            return Task.FromResult(0);
        });

        Assert.Equal("replaying: 0 MiB, 10 %, 9 s left", output.ToString().Trim());
    }

    /// <summary>Transfers one of 20 MiB after each pause, and returns the output.</summary>
    private static async Task<string[]> GetLinesAsync(int[] pauseSeconds)
    {
        using var output = new StringWriter { NewLine = "|" };
        var time = new FakeTimeProvider();
        await new ProgressBar("restoring", time).WriteLinesAsync(output, report =>
        {
            var mebibytes = 0L;
            foreach (var seconds in pauseSeconds)
            {
                for (var second = 0; second < seconds; second++)
                {
                    time.Advance(TimeSpan.FromSeconds(1));
                }

                mebibytes++;
                report(new ProgressReport(mebibytes << 20, mebibytes / 20.0));
            }

            return Task.FromResult(mebibytes);
        });
        return output.ToString().Split('|', StringSplitOptions.RemoveEmptyEntries);
    }
}
