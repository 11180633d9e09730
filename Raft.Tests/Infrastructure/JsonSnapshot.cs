using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Raft.Actors.Serialization.Json;
using Raft.Tables.Json;

namespace Raft.Tests.Infrastructure;

/// <summary>The snapshots of the tests' low-level state machines, whose state is one small object.</summary>
internal static class JsonSnapshot
{
    /// <summary>Serializes and verifies the state at once, so that later commands may modify it.</summary>
    /// <typeparam name="TState">The type of the state.</typeparam>
    /// <param name="state">The state, which must be read back from JSON as it was written.</param>
    /// <returns>
    /// An <see cref="ICanonicalSnapshot"/>, which enables consistency checks. They ignore the order in dictionaries and sets,
    /// but not in lists and arrays, so sort a set before copying it into a list.
    /// </returns>
    /// <exception cref="NotSupportedException">
    /// The state would not be read back as it was written; the message names the member.
    /// </exception>
    public static IStateMachineSnapshot Of<TState>(TState state)
        where TState : notnull
    {
        try
        {
            var shape = JsonShape.Of<TState>();
            var json = JsonContract.States.WriteVerified(state, typeof(TState));
            return JsonUsage.FindLost(json, shape) is { } lost
                ? throw new RoundTripException($"'{lost}' is written, but unknown when it is read; supply a converter")
                : new View<TState>(json);
        }
        catch (Exception cause) when (cause is RoundTripException or NotSupportedException or InvalidOperationException)
        {
            throw new NotSupportedException($"the state cannot be stored: {cause.Message}", cause);
        }
    }

    /// <summary>
    /// Creates a restore that deserializes the state from JSON. It fails if an unknown property holds data, unless that is a
    /// <see cref="RemovedPropertyAttribute">removed property</see>.
    /// </summary>
    /// <typeparam name="TState">The type of the state.</typeparam>
    /// <param name="install">A callback that installs the deserialized state in the state machine.</param>
    /// <returns>The object to return from <see cref="IStateMachine.BeginRestore"/>.</returns>
    /// <exception cref="NotSupportedException">No value of the type can be read from JSON; the message says why.</exception>
    public static IStateMachineRestore Restore<TState>(Action<TState> install)
        where TState : notnull
    {
        var shape = JsonShape.Of<TState>();
        return StreamRestore.Of(Read, install);

        TState Read(Stream stream)
        {
            var json = new byte[stream.Length];
            stream.ReadExactly(json);
            var state = (TState)JsonContract.States.Read(json, typeof(TState));
            return JsonUsage.FindLost(json, shape) is { } lost
                ? throw new JsonException(lost.DescribeUnknown())
                : state;
        }
    }

    private static string Canonicalize(RowNode node)
    {
        var parts = node.Children.Select(static child => $"{child.Name}:{Canonicalize(child)}");
        var ordered = node.Shape.Kind == JsonShapeKind.List ? parts : parts.Order(StringComparer.Ordinal);
        return node.Children is [] ? $"{node.Json?.ToJsonString()}" : $"[{string.Join(',', ordered)}]";
    }

    private sealed class View<TState>(byte[] json) : ICanonicalSnapshot
    {
        public string Format => $"test-json/{Capabilities.Hash(Encoding.UTF8.GetBytes(typeof(TState).ToString())):x}";

        public IEnumerable<ReadOnlyMemory<byte>> Blocks() => StreamSnapshot.BlocksOf(json);

        public IEnumerable<ReadOnlyMemory<byte>> CanonicalBlocks() =>
            StreamSnapshot.BlocksOf(Encoding.UTF8.GetBytes(
                Canonicalize(new RowNode(JsonNode.Parse(json), JsonShape.Of<TState>(), JsonContract.States))));

        public void Dispose()
        {
        }
    }
}
