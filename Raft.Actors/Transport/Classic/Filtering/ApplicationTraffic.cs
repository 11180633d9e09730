using System.Text;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Transport.Classic.Frames;

namespace Raft.Actors.Transport.Classic.Filtering;

/// <summary>
/// Recognizes the messages for an application that shares its actor system with Raft
/// (<c>raft.inbound-filter.application-messages</c>): those that cannot reach a server, a client or a response address.
/// </summary>
internal static class ApplicationTraffic
{
    /// <summary>Returns whether a message is the application's own.</summary>
    /// <param name="recipient">The recipient's path, with its address.</param>
    /// <param name="payload">The message as Akka.Remote wraps it: bytes, serializer ID and manifest.</param>
    public static bool Contains(ReadOnlySpan<byte> recipient, ReadOnlySpan<byte> payload)
    {
        if (!PayloadRules.TryRead(payload, out var serializer, out var manifest, out var message))
        {
            return false;
        }

        // Akka.Remote delivers system messages in sequence, so a dropped watch would hold up all later ones.
        if (serializer == AkkaSerializers.SystemMessages && IsWatch(manifest))
        {
            return true;
        }

        // The scheme, an empty element and the authority precede the names.
        var path = Encoding.UTF8.GetString(recipient).TrimEnd('/').Split('/').Skip(3).ToList();
        if (serializer == AkkaSerializers.Selection && !(manifest.IsEmpty && TryAppendSelection(message, path)))
        {
            return false;
        }

        return IsApplicationPath(path);
    }

    private static bool IsWatch(ReadOnlySpan<byte> manifest) =>
        manifest.SequenceEqual("Akka.Dispatch.SysMsg.Watch, Akka"u8)
        || manifest.SequenceEqual("Akka.Dispatch.SysMsg.Unwatch, Akka"u8);

    /// <summary>
    /// Returns whether a path stays below one top-level actor that is not Raft's. The guardians do not count, because stopping
    /// one stops the servers.
    /// </summary>
    private static bool IsApplicationPath(List<string> path)
    {
        if (path.Exists(static name => name.StartsWith("..", StringComparison.Ordinal)))
        {
            return false;
        }

        return path switch
        {
            ["remote" or "deadLetters", ..] => true,
            ["user" or "system", var name, ..] => IsLiteral(name) && !name.StartsWith("raft-", StringComparison.Ordinal),
            ["temp", var name, ..] => IsLiteral(name) && !IsResponseAddress(name),
            _ => false,
        };
    }

    private static bool IsLiteral(string name) => name is [not ('.' or '#' or '%'), ..];

    // Akka.NET's own temporary actors have short names; see ResponsePaths.
    private static bool IsResponseAddress(string name) =>
        name.Length >= ResponsePaths.IdLength
        && name[..ResponsePaths.IdLength].All(char.IsAsciiHexDigitLower);

    /// <summary>
    /// Appends a selection's elements to a path, with an empty name for a pattern. Returns false if the selection could leave
    /// that path: through a parent element, or through another selection inside it.
    /// </summary>
    private static bool TryAppendSelection(ReadOnlySpan<byte> selection, List<string> path)
    {
        var reader = new ProtobufReader(selection);
        var hasAllowedMessage = false;
        while (reader.Next())
        {
            switch (reader.Field)
            {
                case 1:
                    hasAllowedMessage = PayloadRules.TryRead(reader.ReadBytes(), out var serializer, out var manifest, out _)
                        && serializer != AkkaSerializers.Selection
                        && manifest.Length <= PayloadRules.MaxManifestBytes;
                    break;
                case 2:
                    var name = PayloadRules.ReadElement(reader.ReadRepeatedBytes(), out var type);
                    if (type is not (PayloadRules.ChildName or PayloadRules.ChildPattern) || name.Contains((byte)'/'))
                    {
                        return false;
                    }

                    path.Add(type == PayloadRules.ChildName ? Encoding.UTF8.GetString(name) : string.Empty);
                    break;
            }
        }

        return hasAllowedMessage && !reader.IsMalformed;
    }
}
