using System.Text;
using Google.Protobuf;
using Raft.Actors.Protocol.Wire;
using Raft.Actors.Transport.Classic.Frames;
using Raft.Actors.Transport.Identity;

namespace Raft.Actors.Transport.Classic.Filtering;

/// <summary>
/// Decides whether an Akka.Remote frame is allowed. The rules inspect IDs and names in the raw frame, without resolving types
/// or deserializing objects. Akka.NET's serializers load types by sender-supplied names, so they must see only frames that
/// these rules allow.
/// </summary>
/// <param name="settings">The messages to allow in addition to the group's own.</param>
/// <param name="identityRules">The rules for a peer's certificate; null if identities are not checked.</param>
internal sealed class FrameRules(InboundFilterSettings settings, IdentityRules? identityRules = null)
{
    private const ulong NoSequence = ulong.MaxValue;

    private readonly PayloadRules _payloads = new(settings, identityRules);

    // The path prefix of this system's actors. It is empty until the transport listens, which is before any peer connects.
    private volatile byte[] _self = [];

    /// <summary>
    /// Sets this system's address. From now on, only messages addressed to this system's actors are allowed.
    /// </summary>
    /// <param name="self">The transport's public address.</param>
    public void SetLocalAddress(Address self) => _self = WithoutAdapters(Encoding.UTF8.GetBytes($"akka.{self}/")).ToArray();

    /// <summary>Checks a frame and returns the reason for rejecting it, or null if it is allowed.</summary>
    /// <param name="frame">The frame.</param>
    /// <param name="peer">The identity in the peer's certificate; null if identities are not checked.</param>
    public FrameRejection? Check(ReadOnlySpan<byte> frame, CertificateIdentity? peer = null) => Check(frame, peer, out _);

    /// <summary>Checks a frame and, if it is eligible for the fast path, also returns its parts.</summary>
    public FrameRejection? Check(ReadOnlySpan<byte> frame, CertificateIdentity? peer, out PeerFrame parts)
    {
        parts = default;
        var reader = new ProtobufReader(frame);
        ReadOnlySpan<byte> payload = default, instruction = default;
        var hasPayload = false;
        var hasInstruction = false;
        while (reader.Next())
        {
            switch (reader.Field)
            {
                case 1:
                    payload = reader.ReadBytes();
                    hasPayload = true;
                    break;
                case 2:
                    // An Akka.Remote control frame (handshake, connection heartbeat or disassociation), which carries no
                    // message.
                    instruction = reader.ReadBytes();
                    hasInstruction = true;
                    break;
            }
        }

        if (reader.IsMalformed || hasPayload == hasInstruction)
        {
            return new FrameRejection(FrameRejectionKind.Malformed);
        }

        if (hasPayload)
        {
            return CheckContainer(payload, peer, out parts);
        }

        if (!ControlFrameRules.TryRead(instruction, out var control))
        {
            return new FrameRejection(FrameRejectionKind.Malformed);
        }

        if (peer is null || control.Host.IsEmpty)
        {
            return null;
        }

        return identityRules?.CheckHandshake(peer, control.Host, control.Port);
    }

    /// <summary>
    /// Checks a frame, and records in its envelope if a command is from a client that is not an operator. Only the state
    /// machine knows which commands need that role, and Akka.Remote passes on nothing of a connection but its frames. So the
    /// frame is replaced by a copy with the manifest of <see cref="MessageTable.RestrictedApply"/>, beside the unchanged
    /// command. The copy is checked like any frame, so a command that is not restricted never passes.
    /// </summary>
    public FrameRejection? RestrictAndCheck(scoped ref ByteString frame, CertificateIdentity? peer, out PeerFrame parts)
    {
        var rejection = Check(frame.Span, peer, out parts);
        if (rejection?.Kind != FrameRejectionKind.Unrestricted || !frame.Span.Overlaps(parts.Manifest, out var offset))
        {
            return rejection;
        }

        var copy = frame.ToByteArray();
        Encoding.ASCII.GetBytes(MessageTable.RestrictedApply.Manifest, copy.AsSpan(offset, parts.Manifest.Length));
        frame = UnsafeByteOperations.UnsafeWrap(copy);
        return Check(frame.Span, peer, out parts);
    }

    private FrameRejection? CheckContainer(ReadOnlySpan<byte> container, CertificateIdentity? peer, out PeerFrame parts)
    {
        parts = default;
        var reader = new ProtobufReader(container);
        ReadOnlySpan<byte> envelope = default, ack = default;
        var hasEnvelope = false;
        var hasAck = false;
        while (reader.Next())
        {
            switch (reader.Field)
            {
                case 1:
                    ack = reader.ReadBytes();
                    hasAck = true;
                    break;
                case 2:
                    envelope = reader.ReadBytes();
                    hasEnvelope = true;
                    break;
            }
        }

        if (reader.IsMalformed)
        {
            return new FrameRejection(FrameRejectionKind.Malformed);
        }

        if (hasAck && !AllowsSystemMessages(peer) && !IsEmptyAck(ack))
        {
            return new FrameRejection(FrameRejectionKind.SystemMessage);
        }

        if (hasEnvelope)
        {
            return CheckEnvelope(envelope, hasAck, peer, out parts);
        }

        return null;
    }

    /// <summary>
    /// Returns whether an acknowledgement is empty: it neither acknowledges a sequence number nor reports a missing one.
    /// Akka.Remote sends one on the second connection between two systems, alone or together with a message.
    /// </summary>
    private static bool IsEmptyAck(ReadOnlySpan<byte> ack)
    {
        var reader = new ProtobufReader(ack);
        var received = 0UL;
        var hasNacks = false;
        while (reader.Next())
        {
            if (reader.Field == 1)
            {
                received = reader.ReadFixed64();
            }
            else
            {
                hasNacks = true;
            }
        }

        return !reader.IsMalformed && !hasNacks && received == NoSequence;
    }

    private FrameRejection? CheckEnvelope(
        ReadOnlySpan<byte> envelope, bool hasAck, CertificateIdentity? peer, out PeerFrame parts)
    {
        parts = default;
        var reader = new ProtobufReader(envelope);
        ReadOnlySpan<byte> recipient = default, payload = default, sender = default;
        var hasRecipient = false;
        var hasPayload = false;
        var sequence = 0UL;
        while (reader.Next())
        {
            switch (reader.Field)
            {
                case 1:
                    recipient = reader.ReadBytes();
                    hasRecipient = true;
                    break;
                case 2:
                    payload = reader.ReadBytes();
                    hasPayload = true;
                    break;
                case 4:
                    sender = reader.ReadBytes();
                    break;
                case 5:
                    sequence = reader.ReadFixed64();
                    break;
            }
        }

        if (reader.IsMalformed || !hasRecipient || !hasPayload)
        {
            return new FrameRejection(FrameRejectionKind.Malformed);
        }

        // Only system messages have sequence numbers. Akka.Remote allocates memory for every number that is missing before
        // the received one.
        if (sequence != NoSequence && !AllowsSystemMessages(peer))
        {
            return new FrameRejection(FrameRejectionKind.SystemMessage);
        }

        ReadOnlySpan<byte> from = default;
        PeerFrame found = default;
        var refusal = CheckRecipient(recipient, out var to)
            ?? CheckPath(sender, out from)
            ?? _payloads.Check(payload, peer, out found);
        if (refusal?.Kind is FrameRejectionKind.Serializer or FrameRejectionKind.Message or FrameRejectionKind.Selection
                or FrameRejectionKind.SystemMessage
            && AllowsApplicationMessages(peer) && ApplicationTraffic.Contains(to, payload))
        {
            return null;
        }

        // Frames with sequence numbers or acknowledgements must be processed by Akka.Remote.
        if (sequence == NoSequence && !hasAck && !to.IsEmpty && !found.Message.IsEmpty)
        {
            parts = found with { Recipient = to, Sender = from };
        }
        else if (refusal?.Kind == FrameRejectionKind.Forbidden)
        {
            parts = new PeerFrame { Sender = from };
        }
        else if (refusal?.Kind == FrameRejectionKind.Unrestricted)
        {
            parts = new PeerFrame { Manifest = found.Manifest };
        }

        return refusal;
    }

    /// <summary>
    /// Checks that the recipient belongs to this system. Akka.NET logs an error for every message addressed to another
    /// system.
    /// </summary>
    private FrameRejection? CheckRecipient(ReadOnlySpan<byte> actor, out ReadOnlySpan<byte> path) =>
        CheckPath(actor, out path)
        ?? (WithoutAdapters(path).StartsWith(_self)
            ? null
            : new FrameRejection(FrameRejectionKind.WrongSystem, Text: FrameRejection.Sanitize(path)));

    /// <summary>Removes a path's scheme if adapters add names to it, as in <c>akka.trttl.tcp</c>.</summary>
    private ReadOnlySpan<byte> WithoutAdapters(ReadOnlySpan<byte> path) =>
        settings.HasAdapters ? path[Math.Max(0, path.IndexOf((byte)':'))..] : path;

    private bool AllowsSystemMessages(CertificateIdentity? peer) =>
        settings.AllowsSystemMessages || AllowsApplicationMessages(peer);

    // The application's serializers may instantiate any type, which would give a client's certificate every role.
    private bool AllowsApplicationMessages(CertificateIdentity? peer) =>
        settings.ApplicationMessages
        && (peer is null || identityRules is not { Mode: IdentityMode.On } || identityRules.MayJoinCluster(peer));

    private static FrameRejection? CheckPath(ReadOnlySpan<byte> actor, out ReadOnlySpan<byte> path)
    {
        var reader = new ProtobufReader(actor);
        path = default;
        while (reader.Next())
        {
            if (reader.Field == 1)
            {
                path = reader.ReadBytes();
            }
        }

        if (reader.IsMalformed)
        {
            return new FrameRejection(FrameRejectionKind.Malformed);
        }

        if (path.Length > PayloadRules.MaxPathBytes)
        {
            return new FrameRejection(FrameRejectionKind.TooLong, Text: FrameRejection.Sanitize(path));
        }

        return null;
    }
}
