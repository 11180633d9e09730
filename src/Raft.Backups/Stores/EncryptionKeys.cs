using System.Buffers.Binary;
using System.Security.Cryptography;
using Raft.Actors.Common;

namespace Raft.Backups.Stores;

/// <summary>The keys that protect stored objects. The first one writes, and all of them read.</summary>
internal sealed class EncryptionKeys
{
    private const int KeyBytes = 32;

    private readonly ImmutableArray<(ulong Id, byte[] Secret)> _keys;

    private EncryptionKeys(IEnumerable<byte[]> keys) => _keys = [.. keys.Select(static key => (IdOf(key), key))];

    public static EncryptionKeys None { get; } = new([]);

    /// <summary>No keys, because the operator has said so with <c>none</c>.</summary>
    public static EncryptionKeys Declined { get; } = new([]);

    /// <summary>The IDs, which reveal nothing about the keys.</summary>
    public IEnumerable<ulong> Ids => _keys.Select(static key => key.Id);

    public bool IsEmpty => _keys.IsEmpty;

    /// <summary>Parses keys of 32 bytes, in hexadecimal or Base64, separated by commas or white space.</summary>
    /// <param name="source">The setting or file that has the text, for errors. They never quote the text.</param>
    /// <param name="text">The keys.</param>
    /// <exception cref="RaftConfigurationException">A key is malformed, or there is none.</exception>
    public static EncryptionKeys Parse(string source, string text)
    {
        var words = text.Split([',', ' ', '\t', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries).DefaultIfEmpty(string.Empty);
        return new(words.Select((word, position) => TryDecode(word) ?? throw new RaftConfigurationException(
            $"{source}: key {position + 1} is not {KeyBytes} bytes in hexadecimal or Base64; create one with "
            + $"'openssl rand -hex {KeyBytes}'")));
    }

    /// <summary>Returns the keys of a setting or of a file, of which at most one may be set.</summary>
    /// <exception cref="RaftConfigurationException">Both are set, the file is unreadable, or a key is malformed.</exception>
    public static EncryptionKeys Read((string Name, string? Value) text, (string Name, string? Value) file)
    {
        if (string.IsNullOrEmpty(file.Value))
        {
            return text.Value?.Trim().ToUpperInvariant() switch
            {
                null or "" => None,
                "NONE" => Declined,
                _ => Parse(text.Name, text.Value),
            };
        }

        if (!string.IsNullOrEmpty(text.Value))
        {
            throw new RaftConfigurationException($"Both {text.Name} and {file.Name} are set; put all keys into one of them");
        }

        try
        {
            return Parse(file.Name, TextFile.Read(file.Value));
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The error omits the path, because it may be a key under the wrong name.
            var reason = failure switch
            {
                UnauthorizedAccessException => "this user may not read it",
                { InnerException: System.Text.DecoderFallbackException } => failure.Message,
                _ => "it is missing or unreadable",
            };
            throw new RaftConfigurationException($"{file.Name} must be the path of a file with the keys, but {reason}");
        }
    }

    /// <summary>Returns the cipher of one object, whose key is derived from its header; null if the ID is unknown.</summary>
    public AesGcm? TryCreateCipher(ulong id, ReadOnlySpan<byte> header)
    {
        if (_keys.FirstOrDefault(key => key.Id == id).Secret is not { } secret)
        {
            return null;
        }

        Span<byte> derived = stackalloc byte[KeyBytes];
        HKDF.DeriveKey(HashAlgorithmName.SHA256, secret, derived, salt: header, "RaftAkka object key"u8);
        var cipher = new AesGcm(derived, ChunkCodec.TagBytes);
        CryptographicOperations.ZeroMemory(derived);
        return cipher;
    }

    private static ulong IdOf(byte[] key)
    {
        Span<byte> id = stackalloc byte[sizeof(ulong)];
        HKDF.DeriveKey(HashAlgorithmName.SHA256, key, id, salt: [], "RaftAkka key ID"u8);
        return BinaryPrimitives.ReadUInt64BigEndian(id);
    }

    private static byte[]? TryDecode(string word)
    {
        if (word.Length == 2 * KeyBytes && word.All(char.IsAsciiHexDigit))
        {
            return Convert.FromHexString(word);
        }

        var key = new byte[KeyBytes];
        return Convert.TryFromBase64String(word, key, out var length) && length == KeyBytes ? key : null;
    }
}
