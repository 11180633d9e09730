using System.Diagnostics;
using Raft.Actors.Telemetry;

namespace Raft.Tests.Telemetry;

public sealed class TracesTests
{
    [Fact]
    public void Whatever_is_no_traceparent_is_not_passed_on()
    {
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == RaftTelemetry.ActivitySourceName,
        };
        ActivitySource.AddActivityListener(listener);

        const string Cause = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
        Assert.Equal(Cause, Traces.Kept(Cause));
        Assert.Null(Traces.Kept(new string('0', 1_000_000)));
        Assert.Null(Traces.Kept(null));
    }
}
