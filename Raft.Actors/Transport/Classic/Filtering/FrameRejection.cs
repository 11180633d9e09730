namespace Raft.Actors.Transport.Classic.Filtering;

/// <summary>The reasons for which the inbound filter rejects a frame.</summary>
internal enum FrameRejectionKind
{
    /// <summary>The bytes are not a valid Akka.Remote frame.</summary>
    Malformed,

    /// <summary>The message's serializer is not allowed (<c>raft.inbound-filter.serializers</c>).</summary>
    Serializer,

    /// <summary>The message's serializer is allowed for some message types, but not for this one.</summary>
    Message,

    /// <summary>
    /// The frame carries an Akka system message or its acknowledgement. A group needs neither, because it does not use remote
    /// death watch.
    /// </summary>
    SystemMessage,

    /// <summary>The message is sent through an actor selection whose path is outside the group's actors.</summary>
    Selection,

    /// <summary>The recipient belongs to another actor system.</summary>
    WrongSystem,

    /// <summary>A path or manifest exceeds the length limit.</summary>
    TooLong,

    /// <summary>A peer message whose claimed sender does not match the certificate.</summary>
    Impersonation,

    /// <summary>A message that only servers may send, from a peer without a server certificate.</summary>
    NotAServer,

    /// <summary>A handshake whose address does not match the certificate.</summary>
    Address,

    /// <summary>A request that the role of the client's certificate does not allow.</summary>
    Forbidden,

    /// <summary>A command from a client that is not an operator, in an envelope that does not say so yet.</summary>
    Unrestricted,
}

/// <summary>Describes why a frame was rejected.</summary>
/// <param name="Kind">The category of the rejection.</param>
/// <param name="Serializer">The ID of the message's serializer; 0 if not applicable.</param>
/// <param name="Text">The manifest or path, sanitized and truncated for logging.</param>
/// <param name="Holder">The identity in the peer's certificate, if it caused the rejection.</param>
internal readonly record struct FrameRejection(FrameRejectionKind Kind, int Serializer = 0, string Text = "", string Holder = "")
{
    private const int MaxText = 80;

    /// <summary>Whether the rejection is due to the peer's identity rather than the message.</summary>
    public bool IsIdentityViolation =>
        Kind is FrameRejectionKind.Impersonation or FrameRejectionKind.NotAServer or FrameRejectionKind.Address
            or FrameRejectionKind.Forbidden;

    /// <summary>The explanation to log for an operator.</summary>
    public string Reason => Kind switch
    {
        FrameRejectionKind.Malformed => "it is not a valid Akka.Remote frame",
        FrameRejectionKind.SystemMessage =>
            "it is a system message, such as a watch, which then ends in a false Terminated; in both actor systems, "
                + AllowHint(AkkaSerializers.SystemMessages),
        FrameRejectionKind.Selection => $"it targets an actor selection ('{Text}') outside the group; {AllowHint(Serializer)}",
        FrameRejectionKind.WrongSystem =>
            $"it is addressed to another actor system ('{Text}'): the sender uses a different address for this system",
        FrameRejectionKind.TooLong => $"it contains a path or manifest that is too long ('{Text}')",
        FrameRejectionKind.Impersonation => $"it is a message {Text}, but the sender's certificate is {Holder}",
        FrameRejectionKind.NotAServer =>
            $"it is the {Text}, which only servers may send, but the sender's certificate is {Holder}",
        FrameRejectionKind.Forbidden => $"{Text}, but the certificate is {Holder}; see raft.tls.roles on the servers",
        FrameRejectionKind.Unrestricted => "it is a command that could not be restricted to the role of its sender",
        FrameRejectionKind.Address => $"it is a handshake, and the sender's certificate {Text}",
        FrameRejectionKind.Message =>
            $"serializer {Serializer} is allowed, but its message '{Text}' is not; {AllowHint(Serializer)}",
        _ => $"serializer {Serializer} (message '{Text}') is not allowed; {AllowHint(Serializer)}",
    };

    /// <summary>Sanitizes untrusted bytes for logging: replaces non-printable characters and truncates the result.</summary>
    public static string Sanitize(ReadOnlySpan<byte> text)
    {
        var shown = text.Length <= MaxText ? text : text[..MaxText];
        Span<char> clean = stackalloc char[shown.Length];
        for (var i = 0; i < shown.Length; i++)
        {
            clean[i] = shown[i] is >= 0x20 and < 0x7F ? (char)shown[i] : '?';
        }

        return text.Length <= MaxText ? new string(clean) : $"{clean}…";
    }

    private static string AllowHint(int serializer) =>
        $"if your application needs it, add {serializer} to raft.inbound-filter.serializers "
            + "(docs/operations/security.md, Inbound filter)";
}
