using Raft.TestKit;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Documentation.VisitsExample;

namespace Raft.Tests.TestKit;

/// <summary>Tests that <see cref="StateMachineCheck"/> finds the flaws of a state on disk that would spoil a restore.</summary>
public sealed class DurableCheckTests
{
    public enum Flaw
    {
        None,
        FixedDirectory,
        SharedRows,
        IncompleteSnapshot,
        NoRollback,
        MergingRestore,
        LostBookmark,
    }

    [Fact]
    public void Sample_of_the_guide_passes() =>
        new StateMachineCheck(static () => new Visits()) { Queries = ["/1"] }.Run(AnyPage, count: 30);

    [Fact]
    public void State_in_a_plain_file_passes() =>
        new StateMachineCheck(static () => new Pages(Flaw.None, "", [])).Run(AnyPage, count: 30);

    [Theory]
    [InlineData(Flaw.FixedDirectory, "Open returned a bookmark")]
    [InlineData(Flaw.SharedRows, "two instances must be independent")]
    [InlineData(Flaw.IncompleteSnapshot, "a snapshot must contain the whole state")]
    [InlineData(Flaw.NoRollback, "must roll back")]
    [InlineData(Flaw.MergingRestore, "must replace the whole state")]
    [InlineData(Flaw.LostBookmark, "must resume from the last commit")]
    public void Flaw_is_named(Flaw flaw, string message)
    {
        using var directory = new TemporaryDirectory();
        var shared = new SortedSet<string>(StringComparer.Ordinal);
        var check = new StateMachineCheck(() => new Pages(flaw, directory.Path, shared)) { Queries = ["all"] };

        Assert.Contains(message, Assert.Throws<StateMachineCheckException>(() => check.Run(AnyPage, count: 8)).Message);
    }

    private static object AnyPage(Random random) => $"/{random.Next(20)}";

    private sealed class Pages(Flaw flaw, string fixedDirectory, SortedSet<string> shared) : IDurableStateMachine
    {
        private readonly SortedSet<string> _pages = flaw == Flaw.SharedRows ? shared : new(StringComparer.Ordinal);
        private string _file = "";

        public ReadOnlyMemory<byte> Open(string directory)
        {
            _file = Path.Combine(flaw == Flaw.FixedDirectory ? fixedDirectory : directory, "pages");
            var lines = File.Exists(_file) ? File.ReadAllLines(_file) : [""];
            Replace(lines[1..]);
            return flaw == Flaw.LostBookmark ? default : Convert.FromHexString(lines[0]);
        }

        public object? Apply(in Command command) => _pages.Add((string)command.Value!);

        public object? Query(object query) => string.Join(' ', _pages);

        public void Commit(ReadOnlyMemory<byte> bookmark) =>
            File.WriteAllLines(_file, [Convert.ToHexString(bookmark.Span), .. _pages]);

        public void Sync()
        {
            // No test loses power.
        }

        public IStateMachineSnapshot TakeSnapshot() => new StreamSnapshot(stream => new BinaryWriter(stream).Write(
            string.Join(' ', _pages.Skip(flaw == Flaw.IncompleteSnapshot ? 1 : 0))));

        public IStateMachineRestore BeginRestore()
        {
            if (flaw == Flaw.NoRollback)
            {
                _pages.Clear();
            }

            return StreamRestore.Of(
                static stream => new BinaryReader(stream).ReadString().Split(' ', StringSplitOptions.RemoveEmptyEntries),
                pages => Replace(flaw == Flaw.MergingRestore ? [.. _pages, .. pages] : pages));
        }

        public void Dispose()
        {
            // The file is never left open.
        }

        private void Replace(string[] pages)
        {
            _pages.Clear();
            _pages.UnionWith(pages);
        }
    }
}
