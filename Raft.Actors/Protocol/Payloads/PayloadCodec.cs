using Akka.Configuration;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Serialization.Json;
using Raft.Actors.Serialization.Schemas;

namespace Raft.Actors.Protocol.Payloads;

/// <summary>
/// Serializes and deserializes commands, queries and results. Byte payloads pass through unchanged; objects must be of a type
/// listed in <c>raft.types</c>. Thread-safe.
/// </summary>
/// <remarks>
/// Numbers, strings and booleans (<see cref="PrimitiveValues"/>) are always allowed. Objects are serialized as JSON or by the
/// Raft.Hyperion package. An abstract type stands for the concrete types of its assembly that derive from it. Cycles are not
/// supported.
/// </remarks>
internal sealed class PayloadCodec
{
    private const string Package = "Raft.Hyperion";
    private const int MaxBytesInTurn = 8 * 1024;

    private readonly ImmutableArray<(PayloadFormat Name, IObjectFormat Format)> _formats;

    /// <summary>Creates a codec.</summary>
    /// <param name="types">The allowed types, in any order.</param>
    /// <param name="maxBytes">
    /// The maximum size of an encoded object in bytes; must be positive. It does not apply to byte payloads.
    /// </param>
    /// <param name="formats">The object formats to read. The first is used for writing. The default is JSON.</param>
    /// <exception cref="RaftConfigurationException">
    /// A listed type cannot be serialized; the message gives the reason.
    /// </exception>
    public PayloadCodec(IEnumerable<Type> types, int maxBytes = 16 * 1024 * 1024, params ReadOnlySpan<PayloadFormat> formats)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(maxBytes);
        MaxBytes = maxBytes;
        ImmutableArray<Type> listed =
            [.. types.Distinct().OrderBy(static type => type.AssemblyQualifiedName, StringComparer.Ordinal)];
        try
        {
            PayloadFormat[] names = formats.IsEmpty ? [PayloadFormat.Json] : [.. formats];
            _formats = [.. names.Select(name => (name, CreateFormat(name, listed)))];
            Types = [.. _formats.SelectMany(static format => format.Format.Types.Prepend(AnyIn(format.Name)))];
            if (Types.Length > Capabilities.MaxTypes)
            {
                throw new NotSupportedException(
                    $"{listed.Length} types are listed, or {Types.Length} including implicit types, properties and enum "
                    + $"members, but a server can announce at most {Capabilities.MaxTypes}");
            }
        }
        catch (Exception cause) when (cause is not RaftConfigurationException)
        {
            throw new RaftConfigurationException($"raft.types: {cause.Message}", cause);
        }
    }

    /// <summary>The maximum size of an encoded object in bytes, enforced when writing.</summary>
    public int MaxBytes { get; }

    /// <summary>The size of the largest payload that fits into a frame of Akka.Remote, in bytes.</summary>
    public long MaxFramePayload { get; init; } = long.MaxValue;

    /// <summary>The types that this codec can deserialize.</summary>
    internal ImmutableArray<CarriedType> Types { get; }

    /// <summary>Creates the codec specified by an actor system's configuration.</summary>
    /// <exception cref="RaftConfigurationException">
    /// A configured type or format does not exist or is not supported.
    /// </exception>
    public static PayloadCodec Of(Config config) => new(
        ResolveTypes(config.GetStringList("raft.types", [])),
        formats: [.. config.GetStringList("raft.object-formats", []).Select(FormatOf)])
    {
        MaxFramePayload = Common.FrameSize.Of(config) - FrameSizeCheck.Overhead,
    };

    /// <summary>Returns the capabilities of a process that uses this codec and the given library version.</summary>
    internal Capabilities GetCapabilities(string software) => new(
        software, (byte)Enum.GetValues<EntryKind>().Max(), [.. Types.Select(static type => type.Hash).Distinct().Order()]);

    /// <summary>
    /// Returns the types needed to deserialize a payload, including types that this codec does not allow; empty if the
    /// payload is not an object.
    /// </summary>
    internal IReadOnlyList<CarriedType> TypesIn(EncodedPayload payload)
    {
        if (!payload.IsObject)
        {
            return [];
        }

        if (Find(payload.Format) is { } format)
        {
            return format.TypesIn(RequestSchema.RemoveFrom(payload).Bytes.Span);
        }

        return [AnyIn(payload.Format)];
    }

    /// <summary>Returns whether a payload is an application's object that has not been serialized, and so may change.</summary>
    public static bool IsLiveObject(object? value) => value is not (null or byte[] or ReadOnlyMemory<byte> or Memory<byte>
        or string or long or int or double or bool or EncodedPayload or CapturedObject);

    /// <summary>Resolves the types listed in <c>raft.types</c>.</summary>
    /// <param name="assemblyQualifiedNames">The assembly-qualified type names, such as <c>Bank.Deposit, Bank</c>.</param>
    /// <exception cref="RaftConfigurationException">A type was not found; the message names it.</exception>
    public static ImmutableArray<Type> ResolveTypes(IEnumerable<string> assemblyQualifiedNames)
    {
        var types = ImmutableArray.CreateBuilder<Type>();
        foreach (var name in assemblyQualifiedNames)
        {
            try
            {
                types.Add(Type.GetType(name, throwOnError: true)!);
            }
            catch (Exception cause)
            {
                throw new RaftConfigurationException(
                    $"raft.types: the type '{name}' was not found ({cause.Message}); use the form 'Namespace.Type, "
                        + "Assembly'", cause);
            }
        }

        return types.ToImmutable();
    }

    /// <summary>Refuses a payload that Akka.Remote would drop without a response.</summary>
    /// <exception cref="PayloadException">It is too large.</exception>
    public void RequireFitsFrame(EncodedPayload payload)
    {
        if (payload.Length > MaxFramePayload)
        {
            throw new PayloadException(
                $"it has {payload.Length} bytes, but only {MaxFramePayload} fit into Akka.Remote's maximum-frame-size");
        }
    }

    /// <summary>Returns whether JSON is the preferred format, and can write the instances of a class.</summary>
    public bool IsListed(Type actual) => _formats[0].Format is JsonFormat json && json.IsListed(actual);

    /// <summary>Makes requests that carry these rows state their versions; see <see cref="RequestSchema"/>.</summary>
    public void DeclareRows(IEnumerable<RowVersion> rows) => (Find(PayloadFormat.Json) as JsonFormat)?.DeclareRows(rows);

    /// <summary>Returns the schema of the JSON type with a stored name; null if this codec lacks it.</summary>
    public TypeSchema? FindSchema(string name) => (Find(PayloadFormat.Json) as JsonFormat)?.FindSchema(name);

    /// <inheritdoc cref="JsonFormat.RequireNullsKept"/>
    public void RequireNullsKept(EncodedPayload command) =>
        (Find(command.Format) as JsonFormat)?.RequireNullsKept(command.Bytes.Span);

    /// <summary>Encodes a command, a query or a result, without verifying that it is read back as it was written.</summary>
    /// <param name="value">
    /// Null, bytes (<c>byte[]</c> or <c>ReadOnlyMemory&lt;byte&gt;</c>, which are not copied and must not be modified
    /// afterwards), an <see cref="EncodedPayload"/> (returned unchanged), or an object of an allowed type.
    /// </param>
    /// <exception cref="PayloadException">
    /// The object's type is not listed, or the object is too large or too deeply nested.
    /// </exception>
    public EncodedPayload Encode(object? value) => value switch
    {
        null => new EncodedPayload(PayloadFormat.Null, ReadOnlyMemory<byte>.Empty),
        EncodedPayload encoded => encoded,
        CapturedObject captured => captured.Payload,
        byte[] bytes => new EncodedPayload(PayloadFormat.Bytes, bytes),
        ReadOnlyMemory<byte> bytes => new EncodedPayload(PayloadFormat.Bytes, bytes),
        Memory<byte> bytes => new EncodedPayload(PayloadFormat.Bytes, bytes),
        _ => PrimitiveValues.Write(value, MaxBytes) is { } primitive
            ? new EncodedPayload(PayloadFormat.Primitive, primitive)
            : new EncodedPayload(_formats[0].Name, _formats[0].Format.Write(value, MaxBytes)),
    };

    /// <summary>
    /// Encodes an application's command or query, and verifies that it is read back as it was written. It must be called
    /// wherever the original object is last seen. <inheritdoc cref="Encode" path="/param" />
    /// </summary>
    /// <exception cref="PayloadException">The value cannot be encoded, or would change; the message names the member.</exception>
    public EncodedPayload EncodeRequest(object? value) => EncodeVerified(value, isResult: false).Payload;

    /// <summary>
    /// Encodes an application's object like <see cref="EncodeRequest"/>. The copy that was read back is kept, so that a server in
    /// this process need not decode it again.
    /// </summary>
    /// <exception cref="PayloadException">The value cannot be encoded, or would change; the message names the member.</exception>
    public CapturedObject Capture(object value)
    {
        var (payload, copy, isFullyKnown) = EncodeVerified(value, isResult: false);
        return new CapturedObject(payload, isFullyKnown && payload.Length <= DecodedCommand.MaxBytes ? copy : null);
    }

    /// <summary>
    /// Encodes a result, and verifies that its data is read back. A comparer or the sharing of an object may be lost.
    /// </summary>
    /// <returns>The payload, and the object that was decoded from it, if any.</returns>
    /// <exception cref="PayloadException">The value cannot be encoded, or would change; the message names the member.</exception>
    public (EncodedPayload Payload, object? Copy) EncodeResult(object? value, int? maxBytes = null)
    {
        var (payload, copy, _) = EncodeVerified(value, isResult: true, maxBytes);
        return (payload, copy);
    }

    /// <summary>
    /// Encodes a command or query like <see cref="EncodeRequest"/>, and verifies that <see cref="Decode"/> accepts it, because a
    /// committed command that cannot be decoded would halt every server. <inheritdoc cref="Encode" path="/param" />
    /// </summary>
    /// <returns>The payload, and the object that was decoded from it, if any.</returns>
    /// <exception cref="PayloadException">The value cannot be encoded or decoded, or would change.</exception>
    public (EncodedPayload Payload, object? Copy) EncodeReadable(object? value)
    {
        if (value is CapturedObject captured && captured.TakeCopy() is { } taken
            && Find(captured.Payload.Format) is JsonFormat json && json.ReadsAs(captured.Payload.Bytes.Span, taken))
        {
            return (captured.Payload, taken);
        }

        var (payload, copy, isFullyKnown) = EncodeVerified(value, isResult: false);
        if (copy is null)
        {
            return (payload, payload.IsObject ? Decode(payload) : null);
        }

        if (!isFullyKnown)
        {
            ((JsonFormat)_formats[0].Format).RequireKnownMembers(RequestSchema.RemoveFrom(payload.Bytes.Span));
        }

        return (payload, copy);
    }

    /// <summary>
    /// Decodes the output of <see cref="Encode"/> into null, a <c>ReadOnlyMemory&lt;byte&gt;</c> or an object.
    /// </summary>
    /// <exception cref="PayloadException">
    /// The data is malformed, contains a type that is not listed, or uses a property or enum member that this release lacks.
    /// </exception>
    public object? Decode(EncodedPayload payload) =>
        FindReader(payload) is JsonFormat json ? json.ReadRequest(payload.Bytes.Span) : DecodeResult(payload);

    /// <summary>
    /// Decodes a result. Unlike <see cref="Decode"/>, it accepts unlisted collections and tuples of the listed types, and
    /// ignores what this release lacks, because the group keeps the data.
    /// </summary>
    /// <exception cref="PayloadException">The data is malformed or contains a type that is not listed.</exception>
    public object? DecodeResult(EncodedPayload payload) => payload.Format switch
    {
        PayloadFormat.Null => null,
        PayloadFormat.Bytes => payload.Bytes,
        PayloadFormat.Primitive => PrimitiveValues.Read(payload.Bytes.Span),
        PayloadFormat.Json or PayloadFormat.Hyperion => FindReader(payload)?.Read(payload.Bytes) ?? throw new PayloadException(
            $"the object is serialized as {payload.Format}; add that format to raft.object-formats on every server and client"),
        _ => throw new PayloadException($"the payload format {(byte)payload.Format} is unknown"),
    };

    private static PayloadFormat FormatOf(string name) => name switch
    {
        "json" => PayloadFormat.Json,
        "hyperion" => PayloadFormat.Hyperion,
        _ => throw new RaftConfigurationException($"raft.object-formats = '{name}': must be a list of json and hyperion"),
    };

    private static IObjectFormat CreateFormat(PayloadFormat format, ImmutableArray<Type> types) => format == PayloadFormat.Json
        ? new JsonFormat(types)
        : OptionalPackage.Require<IObjectFormats>(Package, "HyperionFormats", "raft.object-formats = 'hyperion'")
            .Of([.. types.SelectMany(static type => JsonContract.DerivedTypes(type).Prepend(type)).Distinct()]);

    /// <summary>Returns a placeholder for all types of a format, used when the actual type cannot be determined.</summary>
    private static CarriedType AnyIn(PayloadFormat format) => new($"any type as {format}");

    /// <summary>Returns the payload, and the copy if this call read one back. Hyperion verifies its objects by itself.</summary>
    private (EncodedPayload Payload, object? Copy, bool IsFullyKnown) EncodeVerified(
        object? value, bool isResult, int? maxBytes = null)
    {
        if (value is string text && !isResult && !JsonContract.IsWellFormed(text))
        {
            throw new PayloadException("the string contains half of a surrogate pair; cut strings only between characters");
        }

        if (!IsLiveObject(value) || _formats[0].Format is not JsonFormat json)
        {
            return (Encode(value), null, false);
        }

        var (bytes, copy, isFullyKnown) = json.WriteVerified(value!, maxBytes ?? MaxBytes, isResult);
        return (new EncodedPayload(PayloadFormat.Json, bytes), copy, isFullyKnown);
    }

    private IObjectFormat? FindReader(EncodedPayload payload)
    {
        // A node may be waiting for this thread.
        if (payload is { IsObject: true, Length: > MaxBytesInTurn })
        {
            Turn.Current?.ReleaseReady();
        }

        return Find(payload.Format);
    }

    private IObjectFormat? Find(PayloadFormat name)
    {
        foreach (var candidate in _formats)
        {
            if (candidate.Name == name)
            {
                return candidate.Format;
            }
        }

        return null;
    }
}
