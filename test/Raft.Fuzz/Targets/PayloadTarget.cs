using System.Buffers.Binary;
using System.Collections;
using System.Reflection;
using System.Text;
using Raft.Actors.Protocol.Payloads;
using Raft.Fuzz.Inputs;
using Raft.Fuzz.Running;
using Raft.Messages;

namespace Raft.Fuzz.Targets;

/// <summary>
/// Fuzzes the deserializer of application objects. It must return an object of allowed types or throw
/// <see cref="PayloadException"/>, allocate in proportion to the input, and never load an assembly because the input names
/// it.
/// </summary>
internal sealed class PayloadTarget : IFuzzTarget
{
    private const byte NamedType = 255;
    private const int MaxDepth = 200;

    /// <summary>Types that are not on the allowlist, named as Hyperion writes them.</summary>
    private static readonly string[] DisallowedTypes =
    [
        "Raft.Fuzz.Targets.Trap, Raft.Fuzz",
        "System.IO.FileSystemWatcher, System.IO.FileSystem.Watcher",
        "System.Diagnostics.Process, System.Diagnostics.Process",
        "System.Collections.Generic.List`1[[Raft.Fuzz.Targets.Trap, Raft.Fuzz]], System.Private.CoreLib,%core%",
        "Raft.Fuzz.Targets.Trap[], Raft.Fuzz",
        "System.Xml.XmlDocument, System.Private.Xml",
        "System.Object,%core%",
        "System.Type,%core%",
        string.Concat(Enumerable.Repeat("System.Collections.Generic.List`1[[", 20)) + "System.Int32" + new string(']', 40),
    ];

    [ThreadStatic]
    private static string? _loaded;

    private readonly PayloadFormat _format;
    private readonly PayloadCodec _codec;
    private readonly byte[][] _samples;

    static PayloadTarget() =>
        AppDomain.CurrentDomain.AssemblyLoad += static (_, loaded) => _loaded = loaded.LoadedAssembly.FullName;

    /// <summary>Creates the fuzz target for one serialization format.</summary>
    /// <param name="format">The serialization format to fuzz.</param>
    public PayloadTarget(PayloadFormat format)
    {
        // The JSON format rejects a type with a property of type object.
        _format = format;
        _codec = new PayloadCodec(
            PayloadSamples.AllowedTypes.Where(type => format == PayloadFormat.Hyperion || type != typeof(Node)), formats: format);
        _samples =
        [
            .. PayloadSamples.Objects.Where(sample => format == PayloadFormat.Hyperion || sample is not Node)
                .Select(sample => sample is Grid ? _codec.EncodeRequest(sample) : _codec.Encode(sample))
                .Where(payload => payload.Format == format)
                .Select(static payload => payload.Bytes.ToArray()),
        ];

        // Load all assemblies that the allowed types and an exception need, so that any later load must be caused by an
        // input.
        foreach (var sample in _samples)
        {
            Walk(Read(sample), 0);
            Walk(Read(sample[..^1]), 0);
        }
    }

    /// <inheritdoc />
    public string Name => _format == PayloadFormat.Json ? "json" : "hyperion";

    /// <inheritdoc />
    public Corpus Corpus { get; } = new();

    /// <inheritdoc />
    public Task TryAsync(Random random)
    {
        var bytes = CreateInput(random);
        _loaded = null;

        // A handler traverses what was read, so a small input must not stand for a large value either.
        Corpus.Run(Name, bytes, () => CostLimit.Enforce(bytes.Length, "a payload", () => Walk(Read(bytes), 0)));
        return _loaded is { } assembly
            ? throw new FuzzFindingException($"payload {Convert.ToHexString(bytes)}: .NET loaded {assembly}")
            : Task.CompletedTask;
    }

    /// <inheritdoc />
    public Task CheckAsync() => Task.CompletedTask;

    private byte[] CreateInput(Random random)
    {
        var bytes = Any(random);
        if (_format == PayloadFormat.Json && random.Next(20) == 0)
        {
            return JsonInflater.Inflate(bytes, random);
        }

        bytes = random.Next(4) == 0 ? ReplaceTypeName(bytes, random) : bytes;
        return random.Next(8) == 0 ? bytes : ByteMutator.Mutate(Corpus.Choose(Name, bytes, random), Any(random), random);
    }

    private byte[] Any(Random random) => _samples[random.Next(_samples.Length)];

    /// <summary>Replaces one of the type names in the bytes with a type that is not on the allowlist.</summary>
    private byte[] ReplaceTypeName(byte[] bytes, Random random)
    {
        if (_format == PayloadFormat.Json)
        {
            var name = DisallowedTypes[random.Next(DisallowedTypes.Length)].Split(',')[0];
            return [.. Encoding.UTF8.GetBytes(name), .. bytes[Math.Max(0, Array.IndexOf(bytes, (byte)' '))..]];
        }

        var offsets = Enumerable.Range(0, bytes.Length).Where(offset => IsName(bytes, offset)).ToArray();
        if (offsets.Length == 0)
        {
            return [NamedType, .. EncodeDisallowedName(random)];
        }

        var at = offsets[random.Next(offsets.Length)] + 1;
        var length = BinaryPrimitives.ReadInt32LittleEndian(bytes.AsSpan(at));
        return [.. bytes[..at], .. EncodeDisallowedName(random), .. bytes[(at + sizeof(int) + length)..]];
    }

    private static bool IsName(byte[] bytes, int offset) => bytes[offset] == NamedType && offset + 1 + sizeof(int) < bytes.Length
        && BinaryPrimitives.ReadInt32LittleEndian(bytes.AsSpan(offset + 1)) is var length
        && length is > 4 and < 1024 && offset + 1 + sizeof(int) + length <= bytes.Length;

    private static byte[] EncodeDisallowedName(Random random)
    {
        var name = Encoding.UTF8.GetBytes(DisallowedTypes[random.Next(DisallowedTypes.Length)]);
        return [.. BitConverter.GetBytes(name.Length), .. name];
    }

    private object? Read(byte[] bytes)
    {
        try
        {
            return _codec.Decode(new EncodedPayload(_format, bytes));
        }
        catch (PayloadException)
        {
            return null;
        }
        catch (Exception unexpected)
        {
            throw new FuzzFindingException($"payload {Convert.ToHexString(bytes)}: unexpected exception type", unexpected);
        }
    }

    /// <summary>Traverses a deserialized object graph, and throws at the first type that is not allowed.</summary>
    private static void Walk(object? value, int depth)
    {
        if (value is null or string || value.GetType() is { IsPrimitive: true } or { IsEnum: true })
        {
            return;
        }

        var type = value.GetType();
        var isSampleType = type.Assembly == typeof(Trap).Assembly;
        if (depth > MaxDepth || (isSampleType && !PayloadSamples.AllowedTypes.Contains(type) && !type.IsArray)
            || !(isSampleType || IsBuiltIn(type, depth)))
        {
            throw new FuzzFindingException($"a payload produced an object of type {type} at depth {depth}");
        }

        if (value is IEnumerable collection)
        {
            foreach (var element in Elements(collection))
            {
                Walk(element, depth + 1);
            }
        }
        else if (isSampleType)
        {
            foreach (var field in type.GetFields(BindingFlags.Instance | BindingFlags.NonPublic | BindingFlags.Public))
            {
                Walk(field.GetValue(value), depth + 1);
            }
        }
    }

    /// <summary>Enumerates a collection. A default ImmutableArray cannot be enumerated, so it is treated as empty.</summary>
    private static IEnumerable<object?> Elements(IEnumerable collection) =>
        collection is System.Collections.Immutable.ImmutableArray<Deposit> { IsDefault: true } ? [] : collection.Cast<object?>();

    /// <summary>
    /// Returns whether a type is allowed without being on the allowlist. A bare object is allowed as a field value, but not
    /// as the root.
    /// </summary>
    private static bool IsBuiltIn(Type type, int depth) =>
        type.Namespace is "System" or "System.Collections" or "System.Collections.Generic" or "System.Collections.Immutable"
            && (type != typeof(object) || depth > 0) && !typeof(Type).IsAssignableFrom(type);
}
