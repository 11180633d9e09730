using System.Text;

namespace Raft.Tests.Actors.StateMachine.Verifying;

/// <summary>
/// The behaviour of the <see cref="BalanceMachine"/> on one server, which stands for that server's software version. A test
/// may change it while the server runs.
/// </summary>
internal sealed class BalanceMachineBuild
{
    public Action? BeforeCommit { get; set; }

    public Action? BeforeApply { get; set; }

    public long Fee { get; set; }

    /// <summary>The balance at which the next command throws; null if none does.</summary>
    public long? ThrowsAt { get; set; }

    /// <summary>The format of the canonical snapshot; null for a snapshot that is not canonical.</summary>
    public string? Format { get; set; } = "till/1";

    /// <summary>
    /// Whether the on-disk state fails its checksum in queries and scrubs. Reset when the state is opened without an existing
    /// file.
    /// </summary>
    public bool IsDamaged { get; set; }

    /// <summary>Whether a damaged state can still be opened.</summary>
    public bool OpensWhenDamaged { get; set; }

    /// <summary>Whether every commit of the on-disk state reports damage, even in a new directory.</summary>
    public bool IsDiskBad { get; set; }

    /// <summary>The number of snapshots taken.</summary>
    public int Snapshots { get; set; }

    /// <summary>The number of initial snapshot attempts that throw.</summary>
    public int FailingSnapshots { get; set; }

    /// <summary>The number of the next snapshots that throw when they are read.</summary>
    public int UnreadableSnapshots { get; set; }

    /// <summary>Whether a scrub throws, without having found damage.</summary>
    public bool FailsScrubs { get; set; }

    public void FailHashes(int count, bool throwsInBlocks)
    {
        Snapshots = 0;
        FailingSnapshots = throwsInBlocks ? 0 : count;
        UnreadableSnapshots = throwsInBlocks ? count : 0;
    }
}

/// <summary>
/// A state machine that adds 100, minus a fee that is configurable per server, to a balance for each command.
/// </summary>
internal class BalanceMachine(BalanceMachineBuild build) : IStateMachine
{
    /// <summary>The only format whose canonical bytes differ from those of the others.</summary>
    public const string BinaryFormat = "till/binary";

    protected long Balance { get; set; }

    public object? Apply(in Command command)
    {
        build.BeforeApply?.Invoke();
        return Balance += Balance == build.ThrowsAt ? throw new InvalidOperationException("a poison command") : 100 - build.Fee;
    }

    public virtual object? Query(object query) => Balance;

    public virtual IStateMachineSnapshot TakeSnapshot() =>
        ++build.Snapshots <= build.FailingSnapshots ? throw new IOException("a transient error")
        : build.Format is { } format ? new Snapshot(Balance, format, isUnreadable: build.UnreadableSnapshots-- > 0)
        : new StreamSnapshot(stream => stream.Write(Encoding.UTF8.GetBytes($"balance {Balance}")));

    public IStateMachineRestore BeginRestore() =>
        StreamRestore.Of(
            stream => long.Parse(new StreamReader(stream).ReadToEnd().Split(' ')[1], provider: null), value => Balance = value);

    private sealed class Snapshot(long balance, string format, bool isUnreadable) : ICanonicalSnapshot
    {
        public string Format => format;

        public IEnumerable<ReadOnlyMemory<byte>> Blocks() =>
            isUnreadable ? throw new IOException("a transient error") : [Encoding.UTF8.GetBytes($"balance {balance}")];

        public IEnumerable<ReadOnlyMemory<byte>> CanonicalBlocks() =>
            format == BinaryFormat ? [BitConverter.GetBytes(balance)] : Blocks();

        public void Dispose()
        {
        }
    }
}

/// <summary>A <see cref="BalanceMachine"/> that stores its balance in a file.</summary>
internal sealed class DurableBalanceMachine(BalanceMachineBuild build) : BalanceMachine(build), IDurableStateMachine
{
    public const string FileName = "till";

    private readonly BalanceMachineBuild _build = build;
    private string _file = string.Empty;

    public ReadOnlyMemory<byte> Open(string directory)
    {
        _file = Path.Combine(directory, FileName);
        if (!File.Exists(_file))
        {
            _build.IsDamaged = false;
            return default;
        }

        if (!_build.OpensWhenDamaged)
        {
            Verify();
        }

        var bytes = File.ReadAllBytes(_file);
        Balance = BitConverter.ToInt64(bytes);
        return bytes.AsMemory(sizeof(long));
    }

    public override object? Query(object query)
    {
        Verify();
        return Balance;
    }

    public override IStateMachineSnapshot TakeSnapshot()
    {
        Verify();
        return base.TakeSnapshot();
    }

    public void Commit(ReadOnlyMemory<byte> bookmark)
    {
        _build.BeforeCommit?.Invoke();
        if (_build.IsDiskBad)
        {
            throw new StateDamagedException("the page that was just written is wrong");
        }

        File.WriteAllBytes(_file, [.. BitConverter.GetBytes(Balance), .. bookmark.Span]);
    }

    public IEnumerable<long> Scrub()
    {
        Verify();
        yield return _build.FailsScrubs ? throw new IOException("too many open files") : sizeof(long);
    }

    public void Sync()
    {
    }

    public void Dispose()
    {
    }

    private void Verify()
    {
        if (_build.IsDamaged)
        {
            throw new StateDamagedException("page 7 has a wrong checksum");
        }
    }
}
