using System.Diagnostics;
using Raft.Actors.Common.Telemetry;

namespace Raft.Tests.Actors.Common.Telemetry;

public sealed class TracesTests
{
    [Fact]
    public void Invalid_traceparent_is_not_propagated()
    {
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == RaftTelemetry.ActivitySourceName,
        };
        ActivitySource.AddActivityListener(listener);

        const string Cause = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
        Assert.Equal(Cause, Traces.FilterTraceParent(Cause));
        Assert.Null(Traces.FilterTraceParent(new string('0', 1_000_000)));
        Assert.Null(Traces.FilterTraceParent(null));
    }
}
