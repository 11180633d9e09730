using System.Collections;
using System.Collections.Frozen;
using System.Collections.ObjectModel;
using System.Globalization;
using Raft.Actors.Serialization.Json;
using Raft.Tables.Transactions;

namespace Raft.Tests.Tables.Transactions;

/// <summary>Tests which fields the class of a typed state machine may have.</summary>
public sealed class ClassRulesTests
{
    [Theory]
    [InlineData(typeof(Holding<bool[]>), "Value can change")]
    [InlineData(typeof(Holding<int[,]>), "Value can change")]
    [InlineData(typeof(Holding<Memory<byte>>), "Value can change")]
    [InlineData(typeof(Holding<ISet<int>>), "Value can change")]
    [InlineData(typeof(Holding<PriorityQueue<int, int>>), "Value can change")]
    [InlineData(typeof(Holding<ObservableCollection<int>>), "Value can change")]
    [InlineData(typeof(Holding<ImmutableList<int>.Builder>), "Value can change")]
    [InlineData(typeof(Holding<ITable>), "Value is a table")]
    [InlineData(typeof(AssignedInClosure<string>), "last can change")]
    [InlineData(typeof(PassedByReference), "count can change")]
    public void Field_that_can_hold_state_is_refused(Type type, string message) =>
        Assert.Contains(message, Assert.Throws<RaftConfigurationException>(() => ClassRules.Require(type)).Message);

    [Theory]
    [InlineData(typeof(Holding<string>))]
    [InlineData(typeof(Holding<IReadOnlyList<int>>))]
    [InlineData(typeof(Holding<ImmutableArray<int>>))]
    [InlineData(typeof(Holding<FrozenSet<int>>))]
    [InlineData(typeof(Holding<ReadOnlyCollection<int>>))]
    [InlineData(typeof(Holding<ReadOnlyMemory<byte>>))]
    [InlineData(typeof(Holding<Sequence>))]
    [InlineData(typeof(Configured))]
    public void Setting_service_or_declared_cache_is_accepted(Type type) =>
        Assert.Null(Record.Exception(() => ClassRules.Require(type)));

    private sealed class Holding<T> : TypedStateMachine<int>
    {
        public T? Value { get; }
    }

    private sealed class AssignedInClosure<T>(T last) : TypedStateMachine<int>
    {
        public Func<T> Replace(T next) => () => last = next ?? last;
    }

    private sealed class PassedByReference(int count) : TypedStateMachine<int>
    {
        public int Next() => Interlocked.Increment(ref count);
    }

    private sealed class Configured(TimeSpan timeout, CultureInfo culture) : TypedStateMachine<int>
    {
        // F# compiles 'as this' and 'let' to such fields.
        internal int Initialized = 1;

        [NotStored]
        public List<string> Cache { get; set; } = [];

        public string Describe() => timeout.ToString("c", culture);
    }

    private sealed class Sequence : IEnumerable<int>
    {
        public IEnumerator<int> GetEnumerator() => Enumerable.Empty<int>().GetEnumerator();

        IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
    }
}
