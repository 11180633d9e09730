using Raft.Actors.StateMachine.Exporting;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Actors.StateMachine.Exporting;

public sealed class AbandonedExportTests
{
    [Fact]
    public void Views_that_no_client_opens_soon_make_room_while_an_open_one_stays()
    {
        var group = new ScriptedGroup(1, static () => new Scripted<int>());
        group.Do(static (Scripted<int> machine) => machine.Data = 1);
        var identity = Assert.IsType<ConfigurationInfo>(group.Ask(new GetConfiguration())).Configuration.Identity;
        for (var export = 1; export <= StateExports.MaxExports; export++)
        {
            group.Ask(new WitnessState(IncludesSessions: false) { Exporter = group.Leader.Id, Export = export });
        }

        Assert.IsType<ExportChunk>(Open(1));
        Assert.IsType<Unavailable>(Open(99));

        group.Advance(seconds: 15);

        Assert.IsType<ExportChunk>(Open(99));
        Assert.IsType<ExportChunk>(group.Ask(new ReadExport(1, 0)));

        object Open(long export) => group.Ask(new OpenExport(export, identity, new LeaderVerified(0, 1), default));
    }
}
