using System.Text.Json;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes.Shop;

/// <summary>
/// The first of an application's four releases. A real application's types would have the same names in every release. Here
/// the releases coexist in one assembly, so <c>PayloadName</c> gives them the same names.
/// </summary>
internal static class Release1
{
    [PayloadName("Shop.Reserve")]
    internal sealed record Reserve(string Item, int Count);

    [PayloadName("Shop.Reserved")]
    internal sealed record Reserved(long Total);

    internal sealed record State(Dictionary<string, long> Totals);

    internal sealed class Machine : ShopMachine<State>
    {
        protected override State Current { get; set; } = new([]);

        public override object? Apply(in Command command) => command.Value is Reserve reserve
            ? new Reserved(Add(Current.Totals, reserve.Item, reserve.Count))
            : "refused: unknown";

        public override object? Query(object query) => Current.Totals.GetValueOrDefault((string)query);
    }
}

/// <summary>The second release, which adds a property to the command, the result and the state.</summary>
internal static class Release2
{
    [PayloadName("Shop.Reserve")]
    internal sealed record Reserve(string Item, int Count, string Customer);

    [PayloadName("Shop.Reserved")]
    internal sealed record Reserved(long Total, int Customers = 0);

    internal sealed record State(Dictionary<string, long> Totals, HashSet<string> Customers);

    internal sealed class Machine : ShopMachine<State>
    {
        protected override State Current { get; set; } = new([], []);

        public override object? Apply(in Command command)
        {
            if (command.Value is not Reserve reserve)
            {
                return "refused: unknown";
            }

            // A command from release 1 has no customer, so this would throw if a missing property were deserialized as null.
            if (reserve.Customer.Length > 0)
            {
                Current.Customers.Add(reserve.Customer);
            }

            return new Reserved(Add(Current.Totals, reserve.Item, reserve.Count), Current.Customers.Count);
        }

        public override object? Query(object query) => Current.Totals.GetValueOrDefault((string)query);
    }
}

/// <summary>
/// The third release, which removes a property from the command, reorders the others, and adds a new command.
/// </summary>
internal static class Release3
{
    [PayloadName("Shop.Reserve")]
    [RemovedProperty("Customer")]
    internal sealed record Reserve(int Count, string Item);

    [PayloadName("Shop.Cancel")]
    internal sealed record Cancel(string Item, int Count);

    [PayloadName("Shop.Reserved")]
    internal sealed record Reserved(long Total);

    [RemovedProperty("Customers")]
    internal sealed record State(Dictionary<string, long> Totals);

    internal sealed class Machine : ShopMachine<State>
    {
        protected override State Current { get; set; } = new([]);

        public override object? Apply(in Command command) => command.Value switch
        {
            Reserve reserve => new Reserved(Add(Current.Totals, reserve.Item, reserve.Count)),
            Cancel cancel => new Reserved(Add(Current.Totals, cancel.Item, -cancel.Count)),
            _ => "refused: unknown",
        };

        public override object? Query(object query) => Current.Totals.GetValueOrDefault((string)query);
    }
}

/// <summary>
/// The fourth release. From state machine version 1 on, counts are in dozens and snapshots have a new format.
/// </summary>
internal static class Release4
{
    [PayloadName("Shop.Reserved")]
    internal sealed record Reserved(long Total, int Added = 1);

    // The first byte of the new snapshot format. No JSON document starts with this byte.
    private const byte BinaryFormatTag = 4;

    internal sealed class Machine : IStateMachine, IVersionedStateMachine
    {
        private Dictionary<string, long> _totals = [];
        private int _version;

        public int SupportedVersion => 1;

        public object? Apply(in Command command)
        {
            _version = command.Version;
            var each = command.Version >= 1 ? 12 : 1;
            return command.Value switch
            {
                Release3.Reserve reserve => Change(reserve.Item, reserve.Count * each),
                Release3.Cancel cancel => Change(cancel.Item, -cancel.Count * each),
                _ => "refused: unknown",
            };
        }

        public object? Query(object query) => _totals.GetValueOrDefault((string)query);

        public IStateMachineSnapshot TakeSnapshot() => _version == 0
            ? JsonSnapshot.Of(new Release3.State(_totals))
            : new StreamSnapshot(stream =>
            {
                using var writer = new BinaryWriter(stream);
                writer.Write(BinaryFormatTag);
                foreach (var (item, total) in _totals)
                {
                    writer.Write(item);
                    writer.Write(total);
                }
            });

        public IStateMachineRestore BeginRestore() => new StreamRestore(stream =>
        {
            if (stream.ReadByte() != BinaryFormatTag)
            {
                stream.Position = 0;
                var state = JsonSerializer.Deserialize<Release3.State>(stream)!;
                return () => (_totals, _version) = (state.Totals, 0);
            }

            using var reader = new BinaryReader(stream);
            var totals = new Dictionary<string, long>();
            while (stream.Position < stream.Length)
            {
                totals.Add(reader.ReadString(), reader.ReadInt64());
            }

            return () => (_totals, _version) = (totals, 1);
        });

        private Reserved Change(string item, int count) => new(_totals[item] = _totals.GetValueOrDefault(item) + count, count);
    }
}

/// <summary>The base class of the first three releases, whose snapshots are JSON.</summary>
internal abstract class ShopMachine<TState> : IStateMachine
    where TState : notnull
{
    protected abstract TState Current { get; set; }

    public abstract object? Apply(in Command command);

    public abstract object? Query(object query);

    public IStateMachineSnapshot TakeSnapshot() => JsonSnapshot.Of(Current);

    public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<TState>(state => Current = state);

    protected static long Add(Dictionary<string, long> totals, string item, int count) =>
        totals[item] = totals.GetValueOrDefault(item) + count;
}
