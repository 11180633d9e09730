using System.Text;
using Raft.Actors.Protocol.Serialization;
using Raft.Actors.StateMachine.Rows;
using Raft.Actors.StateMachine.Tables;

namespace Raft.Actors.StateMachine.Typed;

/// <summary>Describes a transaction for an operator, without the application's code.</summary>
internal static class TransactionText
{
    /// <summary>Returns the command's type, and its failure or the application's rows that it wrote, with keys in hex.</summary>
    public static string Of(EncodedPayload data)
    {
        try
        {
            return TransactionFormat.Decode(data) switch
            {
                null => "(not run: a duplicate, or refused by its session)",
                { Failure: { } failure } failed => $"{failed.Name} failed with {failure.ExceptionType}: {failure.Reason}",
                var done => string.Join(' ', done.Writes.Select(Describe).OfType<string>().Prepend(done.Name)),
            };
        }
        catch (MalformedMessageException malformed)
        {
            return $"(unreadable: {malformed.Message})";
        }
    }

    private static string? Describe(RowWrite write)
    {
        var key = write.Key.Span;
        if (RowKeys.KindOf(key) is not (RowKind.Root or RowKind.Table))
        {
            return null;
        }

        var value = write.Value is { } bytes ? Encoding.UTF8.GetString(RowValue.Decode(bytes).Json.Span) : "removed";
        var nameEnd = key.IndexOf((byte)0);
        return nameEnd < 0
            ? $"{StateSchema.WholeState}={value}"
            : $"{Encoding.UTF8.GetString(key[1..nameEnd])}[{Convert.ToHexStringLower(key[(nameEnd + 1)..])}]={value}";
    }
}
