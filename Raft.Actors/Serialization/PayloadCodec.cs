using Akka.Configuration;
using Raft.Actors.Settings;

namespace Raft.Actors.Serialization;

/// <summary>
/// Turns commands, queries and results into bytes and back. Bytes are carried as they are, and objects if their types are listed.
/// Safe for use by several threads at once.
/// </summary>
/// <remarks>
/// <see cref="PlainValues"/> are always allowed. Objects become JSON, or what the package Raft.Hyperion makes of them. References
/// are not kept: an object that is met twice arrives twice, and one that refers to itself cannot be carried.
/// </remarks>
internal sealed class PayloadCodec
{
    private const string Package = "Raft.Hyperion";

    private readonly ImmutableArray<(PayloadFormat Name, IObjectFormat Format)> _formats;

    /// <summary>Makes a codec.</summary>
    /// <param name="types">The listed types; their order does not matter.</param>
    /// <param name="maxBytes">How large an encoded object may be when it is written, in bytes; above zero. Bytes are not
    /// limited here.</param>
    /// <param name="formats">How objects are written: in the first of these formats. All of them are read. None: JSON.</param>
    /// <exception cref="RaftConfigurationException">A listed type cannot be carried; the message says why.</exception>
    public PayloadCodec(IEnumerable<Type> types, int maxBytes = 16 * 1024 * 1024, params ReadOnlySpan<PayloadFormat> formats)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(maxBytes);
        MaxBytes = maxBytes;
        ImmutableArray<Type> listed =
            [.. types.Distinct().OrderBy(static type => type.AssemblyQualifiedName, StringComparer.Ordinal)];
        try
        {
            PayloadFormat[] names = formats.IsEmpty ? [PayloadFormat.Json] : [.. formats];
            _formats = [.. names.Select(name => (name, Make(name, listed)))];
            Types = [.. _formats.SelectMany(static format => format.Format.Types.Prepend(AnyIn(format.Name)))];
            if (Types.Length > Abilities.MaxTypes)
            {
                throw new NotSupportedException(
                    $"{listed.Length} types are listed, which make {Types.Length} with all that goes without saying; "
                    + $"a server announces at most {Abilities.MaxTypes}");
            }
        }
        catch (Exception cause) when (cause is not RaftConfigurationException)
        {
            throw new RaftConfigurationException($"raft.types: {cause.Message}", cause);
        }
    }

    /// <summary>How large an encoded object may be when it is written, in bytes.</summary>
    public int MaxBytes { get; }

    /// <summary>The types that can be read.</summary>
    internal ImmutableArray<CarriedType> Types { get; }

    /// <summary>The codec that an actor system's configuration asks for.</summary>
    /// <exception cref="RaftConfigurationException">It names what does not exist or cannot be carried.</exception>
    public static PayloadCodec Of(Config config) => new(
        ResolveTypes(config.GetStringList("raft.types", [])),
        formats: [.. config.GetStringList("raft.object-formats", []).Select(FormatOf)]);

    /// <summary>The abilities of this process with this codec, as that version of the library.</summary>
    internal Abilities AbilitiesOf(string software) => new(
        software, (byte)Enum.GetValues<EntryKind>().Max(), [.. Types.Select(static type => type.Hash).Distinct().Order()]);

    /// <summary>
    /// The types that a reader of an encoded object must have, also where they are not listed here; none where it is no object.
    /// </summary>
    internal IReadOnlyList<CarriedType> TypesIn(EncodedPayload payload) =>
        !payload.IsObject ? []
        : Find(payload.Format) is { } format ? format.TypesIn(payload.Bytes.Span)
        : [AnyIn(payload.Format)];

    /// <summary>Finds the types that <c>raft.types</c> lists.</summary>
    /// <param name="assemblyQualifiedNames">Their names with their assemblies', such as <c>Bank.Deposit, Bank</c>.</param>
    /// <exception cref="RaftConfigurationException">There is no such type; the message names it.</exception>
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
                    $"raft.types: there is no type '{name}' ({cause.Message}); write 'Namespace.Type, Assembly'", cause);
            }
        }

        return types.ToImmutable();
    }

    /// <summary>Encodes a command, a query or a result.</summary>
    /// <param name="value">
    /// Null, bytes (<c>byte[]</c> or <c>ReadOnlyMemory&lt;byte&gt;</c>: not copied, so not to be changed afterwards), an
    /// <see cref="EncodedPayload"/> (returned as it is), or an object of an allowed type.
    /// </param>
    /// <exception cref="PayloadException">The object cannot be carried: an unlisted type, too large, too deep.</exception>
    public EncodedPayload Encode(object? value) => value switch
    {
        null => new EncodedPayload(PayloadFormat.Null, ReadOnlyMemory<byte>.Empty),
        EncodedPayload encoded => encoded,
        byte[] bytes => new EncodedPayload(PayloadFormat.Bytes, bytes),
        ReadOnlyMemory<byte> bytes => new EncodedPayload(PayloadFormat.Bytes, bytes),
        Memory<byte> bytes => new EncodedPayload(PayloadFormat.Bytes, bytes),
        _ => PlainValues.Write(value, MaxBytes) is { } plain
            ? new EncodedPayload(PayloadFormat.Plain, plain)
            : new EncodedPayload(_formats[0].Name, _formats[0].Format.Write(value, MaxBytes)),
    };

    /// <summary>
    /// Encodes a command or a query of this process, and makes sure that it can be read again, as is done with one that comes
    /// over the wire: a constructor may refuse what <c>with</c> has made, and every server would stop at such a command.
    /// </summary>
    /// <inheritdoc cref="Encode" path="/param" />
    /// <exception cref="PayloadException">It cannot be carried, or not be read.</exception>
    public EncodedPayload EncodeReadable(object? value)
    {
        var payload = Encode(value);
        if (payload.IsObject && value is not EncodedPayload)
        {
            _ = Decode(payload);
        }

        return payload;
    }

    /// <summary>Decodes what <see cref="Encode"/> made: null, a <c>ReadOnlyMemory&lt;byte&gt;</c> or an object.</summary>
    /// <exception cref="PayloadException">The bytes make no sense or contain a type that is not listed.</exception>
    public object? Decode(EncodedPayload payload) => payload.Format switch
    {
        PayloadFormat.Null => null,
        PayloadFormat.Bytes => payload.Bytes,
        PayloadFormat.Plain => PlainValues.Read(payload.Bytes.Span),
        PayloadFormat.Json or PayloadFormat.Hyperion => Find(payload.Format)?.Read(payload.Bytes) ?? throw new PayloadException(
            $"the object is written as {payload.Format}; add that to raft.object-formats on every server and client"),
        _ => throw new PayloadException($"the payload format {(byte)payload.Format} is unknown"),
    };

    private static PayloadFormat FormatOf(string name) => name switch
    {
        "json" => PayloadFormat.Json,
        "hyperion" => PayloadFormat.Hyperion,
        _ => throw new RaftConfigurationException($"raft.object-formats = '{name}': must be a list of json and hyperion"),
    };

    private static IObjectFormat Make(PayloadFormat format, ImmutableArray<Type> types) => format == PayloadFormat.Json
        ? new JsonFormat(types)
        : OptionalPackage.Require<IObjectFormats>(Package, "HyperionFormats", "raft.object-formats = 'hyperion'").Of(types);

    /// <summary>Stands for all types in a format, where nobody can tell which it is.</summary>
    private static CarriedType AnyIn(PayloadFormat format) => new($"any type as {format}");

    private IObjectFormat? Find(PayloadFormat name)
    {
        foreach (var known in _formats)
        {
            if (known.Name == name)
            {
                return known.Format;
            }
        }

        return null;
    }
}
