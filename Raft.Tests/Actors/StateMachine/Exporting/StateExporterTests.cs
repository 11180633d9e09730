using Raft.Actors.StateMachine.Exporting;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.StateMachine.Exporting;

public sealed class StateExporterTests : Akka.TestKit.Xunit2.TestKit
{
    [Fact]
    public async Task Request_that_overtakes_another_gets_its_own_chunk()
    {
        var ordered = await OpenAsync();
        var first = await ReadAsync(ordered, 0);
        var second = await ReadAsync(ordered, 1);
        var reordered = await OpenAsync();

        var early = ReadAsync(reordered, 1);

        Assert.Equal(first, await ReadAsync(reordered, 0));
        Assert.Equal(second, await early);
    }

    [Fact]
    public async Task Request_beyond_the_window_is_refused() =>
        Assert.IsType<SnapshotNotFound>(
            await (await OpenAsync()).Ask(new ReadExport(1, ReadExport.Window), TimeSpan.FromMinutes(1)));

    private static async Task<uint> ReadAsync(IActorRef exporter, long chunk) =>
        (await exporter.Ask<ExportChunk>(new ReadExport(1, chunk), TimeSpan.FromMinutes(1))).Checksum;

    private async Task<IActorRef> OpenAsync()
    {
        var view = JsonSnapshot.Of(Enumerable.Range(0, 100).ToArray());
        var first = new ExportChunk(1, 1, default, 0, IsLast: false);
        var exporter = Sys.ActorOf(Props.Create(() => new StateExporter(view, first, 1)));
        await exporter.Ask<ExportChunk>(new OpenExport(1, default, new LeaderVerified(1, 1), default), TimeSpan.FromMinutes(1));
        return exporter;
    }
}
