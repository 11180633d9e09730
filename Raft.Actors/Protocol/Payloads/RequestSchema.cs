using System.Collections.Concurrent;
using System.Globalization;
using System.IO.Hashing;
using Raft.Actors.Serialization.Json;
using Raft.Actors.Serialization.Schemas;

namespace Raft.Actors.Protocol.Payloads;

/// <summary>The type of a table's rows in this process, and the last migration that leads to it.</summary>
internal sealed record RowVersion(string Table, Type Type, int Version);

/// <summary>
/// The schemas of a typed command or query and of its result. The caller appends them to the request's JSON, so a server of
/// another release refuses the request before it runs if either side would misread the other. They never reach the log.
/// </summary>
internal sealed class RequestSchema
{
    // JSON never contains this byte.
    private const byte Separator = 0;
    private const int MaxAccepted = 16;
    private const string Request = "q";
    private const string Result = "r";
    private const string Remedy = "run one release on both sides, or add a request with another name";

    private readonly TypeSchema _schema = new(SchemaKind.Exact, string.Empty);
    private readonly ConcurrentDictionary<ulong, bool> _accepted = [];
    private readonly string _name;

    /// <param name="request">The type of the command or query.</param>
    /// <param name="result">The type of its result; null if it has none, or this process does not list it.</param>
    /// <param name="rows">The tables of this process. A migration may change what a row means, and keep its structure.</param>
    public RequestSchema(Type request, Type? result, IEnumerable<RowVersion> rows)
    {
        var contract = JsonContract.Payloads;
        _name = request.Name;
        _schema.AddPart(Request, JsonSchemas.Of(contract, request));
        if (result is not null)
        {
            _schema.AddPart(Result, JsonSchemas.Of(contract, result));
        }

        var shapes = new[] { request, result }.OfType<Type>().Select(contract.ShapeOf);
        var carried = shapes.SelectMany(static shape => shape.FindNested().Append(shape)).Select(static shape => shape.Type);
        foreach (var row in rows.Where(row => !JsonContract.IsFrameworkType(row.Type) && carried.Contains(row.Type)))
        {
            var version = row.Version.ToString(CultureInfo.InvariantCulture);
            _schema.Add(new SchemaMember(MemberRole.Part, row.Table, TypeSchema.None) { Value = version });
        }

        Suffix = [Separator, .. _schema.Bytes.Span];
    }

    public byte[] Suffix { get; }

    public static ReadOnlySpan<byte> RemoveFrom(ReadOnlySpan<byte> payload) =>
        payload.IndexOf(Separator) is >= 0 and var end ? payload[..end] : payload;

    public static EncodedPayload RemoveFrom(EncodedPayload payload) => payload.Format == PayloadFormat.Json
        ? payload with { Bytes = payload.Bytes[..RemoveFrom(payload.Bytes.Span).Length] }
        : payload;

    /// <param name="suffix">The caller's <see cref="Suffix"/>.</param>
    /// <exception cref="PayloadException">One side would misread the other, or the suffix is malformed.</exception>
    public void RequireCompatible(ReadOnlySpan<byte> suffix)
    {
        if (suffix.SequenceEqual(Suffix) || _accepted.ContainsKey(XxHash64.HashToUInt64(suffix)))
        {
            return;
        }

        if (FindConflict(Decode(suffix[1..])) is { } conflict)
        {
            throw new PayloadException(conflict);
        }

        // Callers choose these bytes, and so must not fill the memory.
        if (_accepted.Count >= MaxAccepted)
        {
            _accepted.Clear();
        }

        _accepted[XxHash64.HashToUInt64(suffix)] = true;
    }

    private static TypeSchema Decode(ReadOnlySpan<byte> bytes)
    {
        try
        {
            return TypeSchema.Decode(bytes);
        }
        catch (InvalidDataException cause)
        {
            throw new PayloadException(cause.Message, cause);
        }
    }

    private static string? Compare(string part, TypeSchema reader, TypeSchema writer) =>
        reader.Find(part) is { } read && writer.Find(part) is { } written
            ? SchemaComparison.FindConflict(read.Type, [written.Type], SchemaUse.Exchange, Remedy)
            : null;

    private string? FindConflict(TypeSchema caller)
    {
        if (Compare(Request, reader: _schema, writer: caller) is { } inRequest)
        {
            return $"the server's release would misread the caller's {_name}: {inRequest}";
        }

        if (Compare(Result, reader: caller, writer: _schema) is { } inResult)
        {
            return $"the caller's release would misread the result of {_name}: {inResult}";
        }

        return _schema.Members.FirstOrDefault(own => caller.Find(own.Name) is { } other && other.Value != own.Value) is { } table
            ? $"{_name} or its result has a row of {table.Name}, whose last migration is {table.Value} on the server, but "
                + $"{caller.Find(table.Name)!.Value} at the caller; use a type that both releases share"
            : null;
    }
}
