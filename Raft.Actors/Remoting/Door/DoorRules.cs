using System.Text;
using Raft.Actors.Remoting.Frames;
using Raft.Actors.Remoting.Identity;

namespace Raft.Actors.Remoting.Door;

/// <summary>
/// Decides whether an Akka.Remote frame is allowed. The rules inspect IDs and names in the raw frame, without resolving types
/// or deserializing objects. Akka.NET's serializers load types by sender-supplied names, so they must see only frames that
/// these rules allow.
/// </summary>
/// <param name="settings">The messages to allow in addition to the group's own.</param>
/// <param name="holders">The rules for a peer's certificate; null if identities are not checked.</param>
internal sealed class DoorRules(DoorSettings settings, HolderRules? holders = null)
{
    private const ulong NoSequence = ulong.MaxValue;

    private readonly PayloadRules _payloads = new(settings, holders);

    // The path prefix of this system's actors. It is empty until the transport listens, which is before any peer connects.
    private volatile byte[] _self = [];

    /// <summary>Allows only messages addressed to this system's actors from now on.</summary>
    /// <param name="self">The transport's public address.</param>
    public void ListensAt(Address self) => _self = Encoding.UTF8.GetBytes($"akka.{self}/");

    /// <summary>Checks a frame and returns the reason for rejecting it, or null if it is allowed.</summary>
    /// <param name="frame">The frame.</param>
    /// <param name="peer">The identity in the peer's certificate; null if identities are not checked.</param>
    public Refusal? Check(ReadOnlySpan<byte> frame, CertificateHolder? peer = null) => Check(frame, peer, out _);

    /// <summary>Checks a frame and, if it is eligible for the fast path, also returns its parts.</summary>
    public Refusal? Check(ReadOnlySpan<byte> frame, CertificateHolder? peer, out PeerFrame parts)
    {
        parts = default;
        var reader = new ProtobufReader(frame);
        ReadOnlySpan<byte> payload = default, instruction = default;
        var (hasPayload, hasInstruction) = (false, false);
        while (reader.Next())
        {
            switch (reader.Field)
            {
                case 1:
                    payload = reader.Once();
                    hasPayload = true;
                    break;
                case 2:
                    // An Akka.Remote control frame (handshake, connection heartbeat or disassociation), which carries no
                    // message.
                    instruction = reader.Once();
                    hasInstruction = true;
                    break;
            }
        }

        return reader.IsMalformed || hasPayload == hasInstruction ? new Refusal(RefusalKind.Malformed)
            : hasPayload ? CheckContainer(payload, peer, out parts)
            : !InstructionRules.TryRead(instruction, out var host, out var port) ? new Refusal(RefusalKind.Malformed)
            : peer is null || host.IsEmpty ? null : holders?.CheckHandshake(peer, host, port);
    }

    private Refusal? CheckContainer(ReadOnlySpan<byte> container, CertificateHolder? peer, out PeerFrame parts)
    {
        parts = default;
        var reader = new ProtobufReader(container);
        ReadOnlySpan<byte> envelope = default, receipt = default;
        var (hasEnvelope, hasReceipt) = (false, false);
        while (reader.Next())
        {
            switch (reader.Field)
            {
                case 1:
                    receipt = reader.Once();
                    hasReceipt = true;
                    break;
                case 2:
                    envelope = reader.Once();
                    hasEnvelope = true;
                    break;
            }
        }

        return reader.IsMalformed ? new Refusal(RefusalKind.Malformed)
            : hasReceipt && !settings.LetsWatchesIn && !IsOfNothing(receipt) ? new Refusal(RefusalKind.SystemMessage)
            : hasEnvelope ? CheckEnvelope(envelope, hasReceipt, peer, out parts) : null;
    }

    /// <summary>
    /// Returns whether an acknowledgement is empty: it neither acknowledges a sequence number nor reports a missing one.
    /// Akka.Remote sends one on the second connection between two systems, alone or together with a message.
    /// </summary>
    private static bool IsOfNothing(ReadOnlySpan<byte> receipt)
    {
        var reader = new ProtobufReader(receipt);
        var (received, misses) = (0UL, false);
        while (reader.Next())
        {
            if (reader.Field == 1)
            {
                received = reader.Fixed64Once();
            }
            else
            {
                misses = true;
            }
        }

        return !reader.IsMalformed && !misses && received == NoSequence;
    }

    private Refusal? CheckEnvelope(ReadOnlySpan<byte> envelope, bool hasReceipt, CertificateHolder? peer, out PeerFrame parts)
    {
        parts = default;
        var reader = new ProtobufReader(envelope);
        ReadOnlySpan<byte> recipient = default, payload = default, sender = default;
        var (hasRecipient, hasPayload, sequence) = (false, false, 0UL);
        while (reader.Next())
        {
            switch (reader.Field)
            {
                case 1:
                    recipient = reader.Once();
                    hasRecipient = true;
                    break;
                case 2:
                    payload = reader.Once();
                    hasPayload = true;
                    break;
                case 4:
                    sender = reader.Once();
                    break;
                case 5:
                    sequence = reader.Fixed64Once();
                    break;
            }
        }

        if (reader.IsMalformed || !hasRecipient || !hasPayload)
        {
            return new Refusal(RefusalKind.Malformed);
        }

        // Only system messages have sequence numbers. Akka.Remote allocates memory for every number that is missing before
        // the received one.
        if (sequence != NoSequence && !settings.LetsWatchesIn)
        {
            return new Refusal(RefusalKind.SystemMessage);
        }

        ReadOnlySpan<byte> from = default;
        PeerFrame found = default;
        var refusal = CheckRecipient(recipient, out var to)
            ?? CheckPath(sender, out from)
            ?? _payloads.Check(payload, peer, out found);

        // Frames with sequence numbers or acknowledgements must be processed by Akka.Remote.
        if (sequence == NoSequence && !hasReceipt && !to.IsEmpty && !found.Message.IsEmpty)
        {
            parts = found with { Recipient = to, Sender = from };
        }

        return refusal;
    }

    /// <summary>
    /// Checks that the recipient belongs to this system. Akka.NET logs an error for every message addressed to another
    /// system.
    /// </summary>
    private Refusal? CheckRecipient(ReadOnlySpan<byte> actor, out ReadOnlySpan<byte> path) =>
        CheckPath(actor, out path)
        ?? (path.StartsWith(_self) ? null : new Refusal(RefusalKind.Elsewhere, Text: Refusal.Clean(path)));

    private static Refusal? CheckPath(ReadOnlySpan<byte> actor, out ReadOnlySpan<byte> path)
    {
        var reader = new ProtobufReader(actor);
        path = default;
        while (reader.Next())
        {
            if (reader.Field == 1)
            {
                path = reader.Once();
            }
        }

        return reader.IsMalformed ? new Refusal(RefusalKind.Malformed)
            : path.Length > PayloadRules.MaxPathBytes ? new Refusal(RefusalKind.TooLong, Text: Refusal.Clean(path)) : null;
    }
}
