using System.Text;
using Raft.Actors.Protocol.Serialization;

namespace Raft.Actors.Client;

/// <summary>Converts results and changes to the types that their caller has declared.</summary>
internal static class TypedResults
{
    /// <exception cref="RaftRequestException">The result has another type.</exception>
    public static T Cast<T>(object? result, Outcome outcome) => TypedPayloads.AsDeclared(result, typeof(T)) switch
    {
        T expected => expected,
        null when default(T) is null => default!,
        _ => throw new RaftRequestException(new WrongResultType(typeof(T).ToString(), result?.GetType().ToString(), outcome)),
    };

    /// <summary>Decodes the changes of one response, which never splits those of a command.</summary>
    /// <exception cref="RaftRequestException">A value has another type.</exception>
    public static IEnumerable<Change<T>> ChangesOf<T>(ImmutableArray<KeyChange> changes)
    {
        for (var i = 0; i < changes.Length; i++)
        {
            var (revision, keyBytes, bytes) = changes[i];
            var key = Encoding.UTF8.GetString(keyBytes.Span);
            var value = bytes is null ? default : Decode<T>(key, bytes.Value);
            var isLastOfCommand = i == changes.Length - 1 || changes[i + 1].Index != revision;
            yield return new Change<T>(key, value, IsRemoved: bytes is null, revision)
            {
                ResumeAfter = isLastOfCommand ? revision : revision - 1,
            };
        }
    }

    private static T Decode<T>(string key, ReadOnlyMemory<byte> bytes)
    {
        try
        {
            var payload = bytes.IsEmpty ? EncodedPayload.None : new EncodedPayload((PayloadFormat)bytes.Span[0], bytes[1..]);
            return Cast<T>(TypedPayloads.Decode<T>(payload), Outcome.NotDone);
        }
        catch (PayloadException cause)
        {
            var actual = cause.UnlistedName is { } name
                ? $"{name} at the key '{key}'"
                : $"value at the key '{key}' that cannot be read ({cause.Message})";
            throw new RaftRequestException(new WrongResultType(typeof(T).ToString(), actual, Outcome.NotDone), cause);
        }
    }
}
