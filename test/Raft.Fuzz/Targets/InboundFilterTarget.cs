using System.Text;
using Google.Protobuf;
using Raft.Actors.Protocol.Wire;
using Raft.Actors.Transport.Classic.Filtering;
using Raft.Fuzz.Inputs;
using Raft.Fuzz.Running;

namespace Raft.Fuzz.Targets;

/// <summary>
/// Fuzzes the inbound filter in front of Akka.Remote. The filter must never throw. Every message that it admits must, as
/// Akka.NET parses it, be a Raft message or an Identify exchange, have no sequence number, and, if sent to a selection,
/// target a Raft group's path.
/// </summary>
internal sealed class InboundFilterTarget : IFuzzTarget
{
    private const int Selection = AkkaSerializers.Selection;
    private const int Miscellaneous = AkkaSerializers.Miscellaneous;
    private const string Raft = "akka.tcp://raft@127.0.0.1:4053/user/raft-kv";

    private readonly FrameRules _rules = new(new InboundFilterSettings());

    /// <summary>The number of admitted frames, which shows that the filter does not simply reject everything.</summary>
    public long AdmittedCount { get; private set; }

    /// <inheritdoc />
    public string Name => "inbound-filter";

    /// <inheritdoc />
    public Corpus Corpus { get; } = new();

    /// <inheritdoc />
    public Task TryAsync(Random random)
    {
        var frame = HostileFrames.Frame(random, Raft);
        if (random.Next(6) > 0)
        {
            frame = ByteMutator.Mutate(Corpus.Choose(Name, frame, random), HostileFrames.Frame(random, Raft), random);
        }

        Corpus.Run(Name, frame, () => Try(frame));
        return Task.CompletedTask;
    }

    /// <inheritdoc />
    public Task CheckAsync() => Task.CompletedTask;

    private void Try(byte[] frame)
    {
        FrameRejection? refusal;
        try
        {
            refusal = _rules.Check(frame);
        }
        catch (Exception unexpected)
        {
            throw new FuzzFindingException($"frame {Convert.ToHexString(frame)}: the inbound filter threw", unexpected);
        }

        if (refusal is null)
        {
            AdmittedCount++;
            CheckAgainstAkkaParser(frame);
        }
    }

    private static void CheckAgainstAkkaParser(byte[] frame)
    {
        string? violation;
        try
        {
            violation = FindViolation(frame);
        }
        catch (InvalidProtocolBufferException)
        {
            return;
        }

        if (violation is not null)
        {
            throw new FuzzFindingException(
                $"frame {Convert.ToHexString(frame)} was admitted, but Akka.NET parses it as {violation}");
        }
    }

    private static string? FindViolation(byte[] frame)
    {
        // A frame without a payload is an Akka.Remote control frame: a handshake, a heartbeat or a disassociation.
        var outer = new LenientProtobufReader(frame);
        if (!outer.Has(1))
        {
            return null;
        }

        var container = new LenientProtobufReader(outer.Last(1));
        if (container.Has(1)
            && new LenientProtobufReader(container.Merged(1)) is var ack
            && (ack.Has(2) || ack.Number(1) != ulong.MaxValue))
        {
            return "an acknowledgment of system messages";
        }

        if (!container.Has(2))
        {
            return null;
        }

        var envelope = new LenientProtobufReader(container.Merged(2));
        return envelope.Number(5) != ulong.MaxValue
            ? $"a message with sequence number {envelope.Number(5)}"
            : FindViolation(envelope.Merged(2), isSelected: false);
    }

    private static string? FindViolation(byte[] bytes, bool isSelected)
    {
        var payload = new LenientProtobufReader(bytes);
        var serializer = unchecked((int)payload.Number(2));
        var manifest = Encoding.UTF8.GetString(payload.Last(3));
        return serializer switch
        {
            RaftMessageSerializer.FixedIdentifier when manifest is ['p' or 'q' or 'r' or 'f', '.', ..] => null,
            Miscellaneous when manifest is "ID" or "AID" => FindCorrelationViolation(payload.Last(1)),
            Selection when !isSelected && manifest.Length == 0 => FindSelectionViolation(payload.Last(1)),
            _ => $"serializer {serializer}, manifest '{manifest}'{(isSelected ? " in a selection" : string.Empty)}",
        };
    }

    private static string? FindCorrelationViolation(byte[] identify)
    {
        var reader = new LenientProtobufReader(identify);
        if (!reader.Has(1))
        {
            return null;
        }

        var correlation = new LenientProtobufReader(reader.Merged(1));
        return unchecked((int)correlation.Number(2)) switch
        {
            AkkaSerializers.Null when correlation.Last(3).Length == 0 => null,
            AkkaSerializers.Primitive => null,
            var serializer => $"serializer {serializer} in an Identify",
        };
    }

    private static string? FindSelectionViolation(byte[] selection)
    {
        var reader = new LenientProtobufReader(selection);
        var parts = reader.All(2).Select(static part => new LenientProtobufReader(part)).ToArray();
        var path = string.Join('/', parts.Select(static part => Encoding.UTF8.GetString(part.Last(2))));
        return parts.Any(static part => part.Number(1) != 2) || !path.StartsWith("user/raft-", StringComparison.Ordinal)
            ? $"a message to the selection '{path}'"
            : FindViolation(reader.Merged(1), isSelected: true);
    }
}
