using Raft.Collections.Client;

namespace Raft.Hosting.Dictionaries;

/// <summary>A dictionary that was added to a <see cref="RaftBuilder"/>.</summary>
/// <param name="Name">The dictionary's name.</param>
/// <param name="Group">The group that stores it.</param>
/// <param name="KeyType">The type of its keys.</param>
/// <param name="ValueType">The type of its values.</param>
/// <param name="FindProblem">Returns why the application could not read a stored key and its value, or null.</param>
internal sealed record DictionaryDefinition(
    string Name, string Group, Type KeyType, Type ValueType,
    Func<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>, string?> FindProblem)
{
    /// <exception cref="ArgumentException">The name is invalid.</exception>
    /// <exception cref="NotSupportedException">The key or value type is not supported.</exception>
    public static DictionaryDefinition Create<TKey, TValue>(string name, string group)
        where TKey : notnull
        where TValue : notnull
    {
        var format = new DictionaryFormat<TKey, TValue>(name);
        return new(name, group, typeof(TKey), typeof(TValue), (key, value) =>
            !IsValidKey(format, key) ? $"the key is not a {typeof(TKey).Name} as dictionary '{name}' writes it{DescribeKeys()}"
            : FindValueProblem(format, key, value) is { } cause
                ? $"the value is not a {typeof(TValue).Name}, so the application could not read dictionary '{name}': {cause}"
            : null);

        static string DescribeKeys() => default(TKey) switch
        {
            Guid => "; use lower case and hyphens",
            int or long => "; use digits without leading zeros",
            _ => "; use UTF-8",
        };
    }

    // 007 would parse as 7, but no lookup of 7 would find it.
    private static bool IsValidKey<TKey, TValue>(DictionaryFormat<TKey, TValue> format, ReadOnlyMemory<byte> key)
        where TKey : notnull
        where TValue : notnull
    {
        try
        {
            return key.Span.SequenceEqual(format.WriteKey(format.ReadKey(key)));
        }
        catch (InvalidDataException)
        {
            return false;
        }
    }

    private static string? FindValueProblem<TKey, TValue>(
        DictionaryFormat<TKey, TValue> format, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value)
        where TKey : notnull
        where TValue : notnull
    {
        try
        {
            return format.Deserialize(key, value, out _) is null ? "it is null" : null;
        }
        catch (Exception invalid) when (invalid is not OutOfMemoryException)
        {
            // The constructor of the application's type may throw anything.
            return (invalid.InnerException ?? invalid).Message;
        }
    }
}
