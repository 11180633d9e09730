using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Text;

namespace Raft.Messages;

/// <summary>
/// A few strings that a server publishes to its group, such as its HTTP address (<c>raft.metadata</c>). Keys ignore case.
/// Instances are immutable, and equal if their contents are.
/// </summary>
[SuppressMessage("Naming", "CA1710", Justification = "It is named after its setting.")]
public sealed class ServerMetadata : IReadOnlyDictionary<string, string>, IEquatable<ServerMetadata>
{
    /// <summary>The maximum size of all keys and values together, in UTF-8 bytes.</summary>
    public const int MaxBytes = 512;

    private readonly ImmutableSortedDictionary<string, string> _values;

    /// <summary>Creates metadata.</summary>
    /// <param name="values">Each key has 1 to 64 characters from <c>A-Z a-z 0-9 _ -</c>, and is stored in lower case.</param>
    /// <exception cref="ArgumentException">A key is invalid or repeated, or the size exceeds <see cref="MaxBytes"/>.</exception>
    public ServerMetadata(IEnumerable<KeyValuePair<string, string>> values)
    {
        ArgumentNullException.ThrowIfNull(values);
        var builder = ImmutableSortedDictionary.CreateBuilder<string, string>(StringComparer.OrdinalIgnoreCase);
        var bytes = 0;
        foreach (var (key, value) in values)
        {
            if (!IsKey(key) || builder.ContainsKey(key))
            {
                throw new ArgumentException($"the key '{key}' must be unique, with 1 to 64 characters from A-Z a-z 0-9 _ -");
            }

            bytes += key.Length + Encoding.UTF8.GetByteCount(value);
            if (bytes > MaxBytes)
            {
                throw new ArgumentException(
                    $"with '{key}', the keys and values have {bytes} bytes, but the limit is {MaxBytes}; keep larger data in a "
                    + "replicated dictionary");
            }

            // A lone surrogate would arrive as U+FFFD, so the leader would never find the metadata up to date.
            builder.Add(key.ToLowerInvariant(), Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(value)));
        }

        _values = builder.ToImmutable();
    }

    /// <summary>The metadata without any key.</summary>
    public static ServerMetadata Empty { get; } = new([]);

    /// <inheritdoc />
    public int Count => _values.Count;

    /// <inheritdoc />
    public IEnumerable<string> Keys => _values.Keys;

    /// <inheritdoc />
    public IEnumerable<string> Values => _values.Values;

    /// <inheritdoc />
    public string this[string key] => _values[key];

    /// <inheritdoc />
    public bool ContainsKey(string key) => _values.ContainsKey(key);

    /// <inheritdoc />
    public bool TryGetValue(string key, [MaybeNullWhen(false)] out string value) => _values.TryGetValue(key, out value);

    /// <inheritdoc />
    public IEnumerator<KeyValuePair<string, string>> GetEnumerator() => _values.GetEnumerator();

    /// <inheritdoc />
    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    /// <inheritdoc />
    public bool Equals(ServerMetadata? other) => ReferenceEquals(this, other)
        || (other?.Count == Count && Keys.SequenceEqual(other.Keys) && Values.SequenceEqual(other.Values));

    /// <inheritdoc />
    public override bool Equals(object? obj) => Equals(obj as ServerMetadata);

    /// <inheritdoc />
    public override int GetHashCode() => Count;

    /// <inheritdoc />
    public override string ToString() => string.Join(", ", _values.Select(static pair => $"{pair.Key}={pair.Value}"));

    internal static bool IsKey(string key) => ServerId.IsValid(key) && !key.Contains('.', StringComparison.Ordinal);
}
