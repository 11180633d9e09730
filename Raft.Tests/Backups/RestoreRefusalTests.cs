using Raft.Backups;
using Raft.Hosting;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Backups;

/// <summary>Tests that a restore changes no group unless the last one can be restored too.</summary>
[Trait("Category", LongTest.Category)]
public sealed class RestoreRefusalTests
{
    [Fact]
    public async Task Unreadable_state_is_refused()
    {
        await using var source = Start(static raft => raft.AddGroup("last", static () => new Counter(bytes: 4)));
        await using var target = Start(static raft => raft.AddGroup("last", static () => new Counter(bytes: 8)));

        await AssertRefusedAsync(source, target, "the state machine cannot read");

        Assert.Equal(1L, (await target.GetClient("last").ApplyAsync(new byte[1])).Result);
    }

    [Fact]
    public async Task Readable_state_of_another_state_machine_is_refused()
    {
        await using var source = Start(static raft => raft.AddGroup("last", static () => new OtherCounter()));
        await using var target = Start(static raft => raft.AddGroup("last", static () => new Counter()));

        await AssertRefusedAsync(source, target, "'OtherCounter', but the group has 'Counter'");
    }

    [Fact]
    public async Task Dry_run_reports_a_backup_of_another_cluster()
    {
        await using var source = Start(static _ => { });
        await using var target = Start(static _ => { });
        var backup = await BackUpAsync(source);

        var own = await source.Backups.RestoreAsync(new MemoryStream(backup), new() { IsDryRun = true });
        var foreign = await target.Backups.RestoreAsync(new MemoryStream(backup), new() { IsDryRun = true });

        Assert.False(own.Groups[0].IsForeign);
        Assert.True(foreign.Groups[0].IsForeign);
    }

    [Fact]
    public async Task Typed_group_that_has_had_no_command_takes_the_backup_of_another_cluster()
    {
        await using var source = Start(static raft => raft.AddGroup<Sum>("last"));
        await using var target = Start(static raft => raft.AddGroup<Sum>("last"));
        await source.GetClient("last").ApplyAsync(new Add(5));
        await Poll.UntilAsync(async () => await LastWriteAsync() > 2);

        var restored = await target.Backups.RestoreAsync(new MemoryStream(await BackUpAsync(source)));

        Assert.All(restored.Groups, static group => Assert.Null(group.Replaced));
        Assert.Equal(6, await target.GetClient("last").ApplyAsync(new Add(1)));

        // The first two entries are the configuration and the leader's no-op.
        async Task<long> LastWriteAsync() =>
            (await target.GetClient("last").RequestAsync<ConfigurationInfo>(new ChangePhase(default))).Phase!.LastWrite.Index;
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Empty_group_that_is_written_to_during_the_upload_needs_the_operators_consent(bool saves)
    {
        await using var source = Start(static raft => raft.AddGroup<Sum>("last"));
        await using var target = Start(static raft => raft.AddGroup<Sum>("last"));
        using var plain = new MemoryStream();
        var manifest = await source.Backups.WriteAsync(new BackupWriter(plain), new(), default);
        using var backup = new InterruptedStream(plain.ToArray(), () => target.GetClient("last").ApplyAsync(new Add(5)));

        var refusal = await Assert.ThrowsAsync<BackupException>(
            () => target.Backups.RestoreAsync(manifest, backup, new() { SavesReplacedState = saves }, default));

        Assert.Matches("group 'last': the group has data.* --replace .* Nothing was changed", refusal.Message);
        Assert.Equal(6, await target.GetClient("last").ApplyAsync(new Add(1)));
    }

    private static async Task AssertRefusedAsync(RaftRuntime source, RaftRuntime target, string reason)
    {
        var backup = await BackUpAsync(source);
        var first = target.GetClient("first");
        await first.ApplyAsync(new Note("own"));
        var named = new RestoreOptions { TargetIdentity = $"{(await first.RequestAsync<RaftStatus>(new GetStatus())).Identity}" };
        foreach (var isDryRun in new[] { true, false })
        {
            var refusal = await Assert.ThrowsAsync<BackupException>(
                () => target.Backups.RestoreAsync(new MemoryStream(backup), named with { IsDryRun = isDryRun }));

            Assert.Contains(reason, refusal.Message);
            Assert.Equal(RaftOutcome.NotDone, refusal.Outcome);
            Assert.Equal("own", Assert.Single(((Notes)(await first.ReadAsync(new ReadNotes())).Result!).Keys));
            Assert.Null((await first.RequestAsync<RaftStatus>(new GetStatus())).Restore);
        }
    }

    private static async Task<byte[]> BackUpAsync(RaftRuntime runtime)
    {
        var backup = new MemoryStream();
        await runtime.Backups.WriteAsync(backup);
        return backup.ToArray();
    }

    private static RaftRuntime Start(Action<RaftBuilder> addLast) => RaftRuntime.Start(raft => addLast(raft
        .UseTemporaryServer()
        .AddHocon("akka { loglevel = OFF, stdout-loglevel = OFF }")
        .ConfigureClients(static client => client with { Timeout = Store.WaitTimeout })
        .AddGroup("first", static () => new Notebook(), Notebook.Types)));

    public sealed record Add(int Amount) : IRaftCommand<long>;

    public sealed class Sum : TypedStateMachine<long>
    {
        public Sum() => Command<Add, long>(add => State += add.Amount);
    }

    /// <summary>Runs an action before its first read, which a restore makes once it has checked all groups.</summary>
    private sealed class InterruptedStream(byte[] bytes, Func<Task> action) : MemoryStream(bytes)
    {
        private Task? _action;

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            await (_action ??= action());
            return Read(buffer.Span);
        }
    }

    private class Counter(int bytes = 8) : IStateMachine
    {
        private long _value;

        public object? Apply(in Command command) => ++_value;

        public object? Query(object query) => _value;

        public IStateMachineSnapshot TakeSnapshot() =>
            new StreamSnapshot(stream => stream.Write(BitConverter.GetBytes(_value), 0, bytes));

        public IStateMachineRestore BeginRestore() => StreamRestore.Of(
            stream => bytes == sizeof(int) ? new BinaryReader(stream).ReadInt32() : new BinaryReader(stream).ReadInt64(),
            value => _value = value);
    }

    private sealed class OtherCounter : Counter;
}
