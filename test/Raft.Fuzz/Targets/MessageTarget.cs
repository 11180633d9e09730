using Raft.Actors.Protocol;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Wire;
using Raft.Fuzz.Inputs;
using Raft.Fuzz.Running;
using Raft.Messages;

namespace Raft.Fuzz.Targets;

/// <summary>
/// Fuzzes the deserializer of all wire and journal messages. It must return a message or throw
/// <see cref="MalformedMessageException"/>, allocate in proportion to the input, and round-trip every message that it
/// returns.
/// </summary>
internal sealed class MessageTarget : IFuzzTarget
{
    private static readonly string[] UnknownManifests = ["p.new", "q.new", "r.new", "j.new", "x", string.Empty];

    private readonly RaftMessageSerializer _serializer = new(null!, new PayloadCodec([]));

    /// <summary>Reads each valid message once. The first of a type builds its formatter, which is no cost of an input.</summary>
    public MessageTarget()
    {
        foreach (var golden in GoldenMessages.All)
        {
            TryRead(golden.Bytes, golden.Manifest);
        }
    }

    /// <inheritdoc />
    public string Name => "messages";

    /// <inheritdoc />
    public Corpus Corpus { get; } = new();

    /// <inheritdoc />
    public Task TryAsync(Random random)
    {
        var golden = GoldenMessages.Any(random);
        var manifest = random.Next(10) switch
        {
            0 => GoldenMessages.Any(random).Manifest,
            1 => UnknownManifests[random.Next(UnknownManifests.Length)],
            _ => golden.Manifest,
        };
        var bytes = ByteMutator.Mutate(Corpus.Choose(manifest, golden.Bytes, random), GoldenMessages.Any(random).Bytes, random);
        Corpus.Run(manifest, bytes, () => CostLimit.Enforce(bytes.Length, manifest, () => TryRead(bytes, manifest)));
        return Task.CompletedTask;
    }

    /// <inheritdoc />
    public Task CheckAsync() => Task.CompletedTask;

    private void TryRead(byte[] bytes, string manifest)
    {
        if (Read(bytes, manifest) is not { } message || !IsSerializable(message))
        {
            return;
        }

        // A response whose result cannot be decoded here is deserialized as a failure, which has a different manifest.
        var written = _serializer.ToBinary(message);
        var again = Read(written, _serializer.Manifest(message))
            ?? throw new FuzzFindingException(
                $"{manifest} {Convert.ToHexString(bytes)}: the message was rejected after being serialized again");
        if (!_serializer.ToBinary(again).AsSpan().SequenceEqual(written))
        {
            throw new FuzzFindingException(
                $"{manifest} {Convert.ToHexString(bytes)}: the message changed in a serialization round trip");
        }
    }

    private object? Read(byte[] bytes, string manifest)
    {
        try
        {
            return _serializer.FromBinary(bytes, manifest);
        }
        catch (MalformedMessageException)
        {
            return null;
        }
        catch (Exception unexpected)
        {
            throw new FuzzFindingException($"{manifest} {Convert.ToHexString(bytes)}: unexpected exception type", unexpected);
        }
    }

    /// <summary>Returns whether a message is ever serialized. Placeholders for unreadable input are not.</summary>
    private static bool IsSerializable(object message) =>
        message is not (ForwardedRequest { Request: UnreadableRequest }) && MessageTable.ByType.ContainsKey(message.GetType());
}
