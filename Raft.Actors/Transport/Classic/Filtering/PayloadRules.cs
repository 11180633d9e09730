using Raft.Actors.Protocol.Wire;
using Raft.Actors.Transport.Classic.Frames;
using Raft.Actors.Transport.Identity;

namespace Raft.Actors.Transport.Classic.Filtering;

/// <summary>
/// Allows or rejects messages by serializer ID, manifest and actor selection path. Nested messages are checked too.
/// </summary>
/// <param name="settings">The messages to allow in addition to the group's own.</param>
/// <param name="identityRules">The rules for a peer's certificate; null if identities are not checked.</param>
internal sealed class PayloadRules(InboundFilterSettings settings, IdentityRules? identityRules = null)
{
    /// <summary>
    /// The maximum length of an actor path. The library's own paths are under 400 bytes, and Akka.NET allocates an object per
    /// path element.
    /// </summary>
    public const int MaxPathBytes = 2048;

    /// <summary>
    /// The maximum length of a manifest in bytes. The manifests allowed by default have at most 70 bytes; type names are
    /// longer, but well below this limit.
    /// </summary>
    public const int MaxManifestBytes = 1024;

    /// <summary>The type of a selection element that names one child.</summary>
    public const int ChildName = 2;

    /// <summary>The type of a selection element that matches children by a pattern.</summary>
    public const int ChildPattern = 3;

    private const int MaxPathElements = 32;
    private const string RemoteWatcherPath = "/system/remote-watcher";

    /// <summary>The position of a payload within a frame.</summary>
    private enum PayloadPosition
    {
        /// <summary>The top-level message.</summary>
        Message,

        /// <summary>The message wrapped in an actor selection.</summary>
        Selected,

        /// <summary>The correlation ID of an Identify message, which is echoed in the response.</summary>
        Correlation,
    }

    /// <summary>Checks a payload and returns the reason for rejecting it, or null if it is allowed.</summary>
    /// <param name="payload">The message as Akka.Remote wraps it: bytes, serializer ID and manifest.</param>
    /// <param name="peer">The identity in the peer's certificate; null if identities are not checked.</param>
    /// <param name="parts">The manifest and bytes, if the payload is itself one of the library's messages.</param>
    public FrameRejection? Check(ReadOnlySpan<byte> payload, CertificateIdentity? peer, out PeerFrame parts) =>
        Check(payload, PayloadPosition.Message, peer, out parts);

    /// <summary>Reads the parts of a payload. Returns false if it is malformed.</summary>
    public static bool TryRead(
        ReadOnlySpan<byte> payload, out int serializer, out ReadOnlySpan<byte> manifest, out ReadOnlySpan<byte> message)
    {
        var reader = new ProtobufReader(payload);
        serializer = 0;
        manifest = default;
        message = default;
        while (reader.Next())
        {
            switch (reader.Field)
            {
                case 1:
                    message = reader.ReadBytes();
                    break;
                case 2:
                    serializer = reader.ReadInt32();
                    break;
                case 3:
                    manifest = reader.ReadBytes();
                    break;
            }
        }

        return !reader.IsMalformed;
    }

    /// <summary>Returns the name or pattern of a selection element. The type is 0 if the element is malformed.</summary>
    public static ReadOnlySpan<byte> ReadElement(ReadOnlySpan<byte> element, out int type)
    {
        var reader = new ProtobufReader(element);
        ReadOnlySpan<byte> name = default;
        type = 0;
        while (reader.Next())
        {
            switch (reader.Field)
            {
                case 1:
                    type = reader.ReadInt32();
                    break;
                case 2:
                    name = reader.ReadBytes();
                    break;
            }
        }

        type = reader.IsMalformed ? 0 : type;
        return name;
    }

    private FrameRejection? Check(
        ReadOnlySpan<byte> payload, PayloadPosition position, CertificateIdentity? peer, out PeerFrame parts)
    {
        parts = default;
        if (!TryRead(payload, out var serializer, out var manifest, out var message))
        {
            return new FrameRejection(FrameRejectionKind.Malformed);
        }

        if (manifest.Length > MaxManifestBytes)
        {
            return new FrameRejection(FrameRejectionKind.TooLong, serializer, FrameRejection.Sanitize(manifest));
        }

        if (serializer == RaftMessageSerializer.FixedIdentifier)
        {
            parts = new PeerFrame { Manifest = manifest, Message = message };
        }

        // A selection's inner message is checked even if all selections are allowed. The selection itself must have no
        // manifest, which Akka.NET would resolve as a type name.
        if (serializer == AkkaSerializers.Selection && position == PayloadPosition.Message && manifest.IsEmpty)
        {
            // The fast path must not get the inner message, because it cannot resolve a selection.
            var rejection = CheckSelection(message, peer, out var inner);
            parts = rejection?.Kind == FrameRejectionKind.Unrestricted ? inner : default;
            return rejection;
        }

        if (settings.Serializers.Contains(serializer) && serializer != AkkaSerializers.Selection)
        {
            return CheckPeer(peer, serializer, manifest, message);
        }

        var (isKnown, isAllowed) = (serializer, position) switch
        {
            (AkkaSerializers.Null, PayloadPosition.Correlation) => (true, manifest.IsEmpty),
            (AkkaSerializers.Primitive, PayloadPosition.Correlation) => (true, true),
            (_, PayloadPosition.Correlation) => (false, false),
            (RaftMessageSerializer.FixedIdentifier, _) => (true, MessageTable.IsWireManifest(manifest)),
            (AkkaSerializers.Cluster, _) =>
                (settings.InCluster, settings.InCluster && ClusterTraffic.IsClusterManifest(manifest)),
            (AkkaSerializers.Miscellaneous, _) => (true, CheckMiscellaneous(message, manifest)),
            _ => (false, false),
        };
        var kind = isKnown ? FrameRejectionKind.Message : FrameRejectionKind.Serializer;
        return isAllowed
            ? CheckPeer(peer, serializer, manifest, message)
            : new FrameRejection(kind, serializer, FrameRejection.Sanitize(manifest));
    }

    /// <summary>
    /// Checks the sender's identity. This check must run last, because <c>identities = log</c> only logs its rejections and
    /// accepts the message.
    /// </summary>
    private FrameRejection? CheckPeer(
        CertificateIdentity? peer, int serializer, ReadOnlySpan<byte> manifest, ReadOnlySpan<byte> message) =>
        peer is null ? null : identityRules?.CheckMessage(peer, serializer, manifest, message);

    /// <summary>
    /// Allows Identify and its response, and the remote watcher's heartbeats if system messages are allowed.
    /// </summary>
    private bool CheckMiscellaneous(ReadOnlySpan<byte> message, ReadOnlySpan<byte> manifest)
    {
        if (!manifest.SequenceEqual("ID"u8) && !manifest.SequenceEqual("AID"u8))
        {
            return settings.AllowsSystemMessages && (manifest.SequenceEqual("RWHB"u8) || manifest.SequenceEqual("RWHR"u8));
        }

        var reader = new ProtobufReader(message);
        ReadOnlySpan<byte> correlation = default, path = default;
        while (reader.Next())
        {
            switch (reader.Field)
            {
                case 1:
                    correlation = reader.ReadBytes();
                    break;
                case 2:
                    path = reader.ReadBytes();
                    break;
            }
        }

        return !reader.IsMalformed
            && path.Length <= MaxPathBytes
            && Check(correlation, PayloadPosition.Correlation, peer: null, out _) is null;
    }

    private FrameRejection? CheckSelection(ReadOnlySpan<byte> message, CertificateIdentity? peer, out PeerFrame parts)
    {
        parts = default;
        var reader = new ProtobufReader(message);
        ReadOnlySpan<byte> payload = default;
        Span<char> path = stackalloc char[MaxPathBytes];
        var hasPayload = false;
        var hasOnlyNames = true;
        var length = 0;
        var count = 0;
        while (reader.Next())
        {
            switch (reader.Field)
            {
                case 1:
                    payload = reader.ReadBytes();
                    hasPayload = true;
                    break;
                case 2:
                    var name = ChildNameOf(reader.ReadRepeatedBytes());
                    if (++count > MaxPathElements || name.Length + 1 > path.Length - length)
                    {
                        return new FrameRejection(
                            FrameRejectionKind.TooLong, AkkaSerializers.Selection, FrameRejection.Sanitize(name));
                    }

                    hasOnlyNames &= name is not ([] or [(byte)'.', ..]);
                    path[length++] = '/';
                    foreach (var character in name)
                    {
                        path[length++] = character is > 0x20 and < 0x7F and not (byte)'/' ? (char)character : '?';
                    }

                    break;
            }
        }

        if (reader.IsMalformed || !hasPayload)
        {
            return new FrameRejection(FrameRejectionKind.Malformed);
        }

        var selected = path[..length];
        if (selected is RemoteWatcherPath)
        {
            // A watching system sends its heartbeats here. Without responses, it reports all watched actors as terminated.
            return settings.AllowsSystemMessages
                ? Check(payload, PayloadPosition.Selected, peer, out parts)
                : new FrameRejection(FrameRejectionKind.SystemMessage);
        }

        return settings.Serializers.Contains(AkkaSerializers.Selection) || (hasOnlyNames && IsAllowedPath(selected))
            ? Check(payload, PayloadPosition.Selected, peer, out parts)
            : new FrameRejection(
                FrameRejectionKind.Selection,
                AkkaSerializers.Selection,
                selected.Length <= 80 ? selected.ToString() : $"{selected[..80]}…");
    }

    /// <summary>
    /// Returns whether a path belongs to a Raft supervisor, its descendants or discovery, or is used by Akka.Cluster.
    /// </summary>
    private bool IsAllowedPath(ReadOnlySpan<char> path) => path.StartsWith("/user/raft-", StringComparison.Ordinal)
        || (settings.InCluster && ClusterTraffic.IsClusterPath(path));

    /// <summary>
    /// Returns the child name of a selection element; empty for a parent element or a pattern, which could be expensive to
    /// match.
    /// </summary>
    private static ReadOnlySpan<byte> ChildNameOf(ReadOnlySpan<byte> element)
    {
        var name = ReadElement(element, out var type);
        return type == ChildName ? name : default;
    }
}
