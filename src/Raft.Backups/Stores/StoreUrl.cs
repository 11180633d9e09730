using System.Globalization;

namespace Raft.Backups.Stores;

/// <summary>
/// The location of a store, or of one object in it: a path, a <c>file:</c> URL, <c>s3://bucket/prefix</c> or
/// <c>azblob://container/prefix</c>. It never contains a secret, because it appears in logs and on command lines.
/// </summary>
internal sealed record StoreUrl
{
    private const string S3 = "s3";
    private const string Azure = "azblob";

    private static readonly Dictionary<string, string[]> KnownOptions = new()
    {
        [S3] = ["endpoint", "region", "path-style", "part-mib"],
        [Azure] = ["account", "endpoint"],
    };

    private StoreUrl()
    {
    }

    /// <summary>The bucket or container; empty for a folder.</summary>
    public string Bucket { get; private init; } = string.Empty;

    /// <summary>The path in the bucket, without a <c>/</c> at either end; or a folder's full path.</summary>
    public string Path { get; private init; } = string.Empty;

    public bool IsLocal => Scheme is null;

    private string? Scheme { get; init; }

    private ImmutableSortedDictionary<string, string> Options { get; init; } = ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>Parses a location. Errors omit most of the text, because a wrong one may contain a password.</summary>
    /// <param name="setting">The setting or argument that has the text, for errors.</param>
    /// <param name="text">The path or URL.</param>
    /// <exception cref="RaftConfigurationException">The text is not a valid location.</exception>
    public static StoreUrl Parse(string setting, string text)
    {
        if (!IsUrl(text))
        {
            DirectorySetting.Check(setting, text);
            return Local(text);
        }

        var scheme = SchemeOf(text);
        try
        {
            return scheme switch
            {
                "file" => ParseFile(text),
                S3 or Azure => ParseBucket(scheme, text[scheme.Length..]),
                _ => throw new FormatException(
                    "is not a known kind of URL; use a path, s3://bucket/prefix or azblob://container/prefix?account=name"),
            };
        }
        catch (FormatException invalid)
        {
            throw new RaftConfigurationException($"{setting} = '{scheme}:…': {invalid.Message}");
        }
    }

    /// <summary>Returns whether a text is meant as a URL, valid or not, rather than as a path.</summary>
    public static bool IsUrl(string text) => text.Contains("://", StringComparison.Ordinal)
        || (text.Contains(':', StringComparison.Ordinal) && SchemeOf(text) is "file" or S3 or Azure);

    /// <summary>Returns the value of an option of the URL's query; null if it is absent.</summary>
    public string? Option(string name) => Options.GetValueOrDefault(name);

    /// <summary>Returns the location of an object in this store.</summary>
    public StoreUrl Append(string key) =>
        this with { Path = IsLocal ? System.IO.Path.GetFullPath(key, Path) : $"{Path}/{key}".TrimStart('/') };

    /// <summary>Takes this for the location of an object in a bucket, and returns its store and its key.</summary>
    public (StoreUrl Store, string Key) Split()
    {
        var end = Path.LastIndexOf('/');
        return (this with { Path = Path[..Math.Max(end, 0)] }, Path[(end + 1)..]);
    }

    /// <summary>Returns the store, which neither compresses nor encrypts. This does no I/O.</summary>
    /// <param name="requiresVolume">See <see cref="FolderStore.RequiresVolume"/>.</param>
    /// <exception cref="RaftConfigurationException">The application does not reference the provider's package.</exception>
    public IObjectStore Open(bool requiresVolume = false) => FindProvider() is { } provider
        ? new BucketStore(this, provider)
        : new FolderStore(Path) { RequiresVolume = requiresVolume };

    /// <summary>Loads the package that this URL needs; returns null for a folder.</summary>
    /// <exception cref="RaftConfigurationException">The application does not reference the package.</exception>
    public IBucketProvider? FindProvider() => Scheme switch
    {
        S3 => OptionalPackage.Require<IBucketProvider>("Raft.S3", "S3Provider", $"The backup URL {this}"),
        Azure => OptionalPackage.Require<IBucketProvider>("Raft.Azure", "AzureProvider", $"The backup URL {this}"),
        _ => null,
    };

    /// <summary>Returns a text that <see cref="Parse"/> accepts.</summary>
    public override string ToString()
    {
        var query = string.Join('&', Options.Select(static option => $"{option.Key}={option.Value}"));
        return IsLocal ? Path : $"{Scheme}://{Bucket}/{Path}".TrimEnd('/') + (query.Length == 0 ? string.Empty : $"?{query}");
    }

    private static string SchemeOf(string text) => text.Split(':')[0].ToLowerInvariant();

    private static StoreUrl Local(string path) =>
        new() { Path = System.IO.Path.TrimEndingDirectorySeparator(System.IO.Path.GetFullPath(path)) };

    // file://backups would name a host, which only Windows can resolve.
    private static StoreUrl ParseFile(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out var url) && url is { Query: "", Fragment: "", UserInfo: "" }
        && (url.Host.Length == 0 || OperatingSystem.IsWindows())
            ? Local(url.LocalPath)
            : throw new FormatException("is not a path on this machine; write it as file:///backups, with three slashes");

    // As in the providers' own tools, the path is taken literally.
    private static StoreUrl ParseBucket(string scheme, string rest)
    {
        var parts = rest.Split('?', 2);
        var names = parts[0].StartsWith("://", StringComparison.Ordinal) ? parts[0][3..].TrimEnd('/').Split('/') : [string.Empty];
        if (parts[0].Contains('@', StringComparison.Ordinal))
        {
            throw new FormatException("must not contain credentials; supply them as docs/operations/backup.md describes");
        }

        if (names[0].Length == 0 || !names[0].All(IsNameCharacter) || !names.All(ObjectKeys.IsValidName))
        {
            throw new FormatException($"write it as {scheme}://bucket/prefix, and name a server with ?endpoint=URL");
        }

        var options = ImmutableSortedDictionary.CreateBuilder<string, string>(StringComparer.Ordinal);
        foreach (var option in parts is [_, var query] ? query.Split('&') : [])
        {
            if (option.Split('=', 2) is not [var name, var value] || !KnownOptions[scheme].Contains(name))
            {
                throw new FormatException($"has an unknown option; use only {string.Join(", ", KnownOptions[scheme])}");
            }

            if (!options.TryAdd(name, CheckOption(name, Uri.UnescapeDataString(value))))
            {
                throw new FormatException($"has the option {name} twice");
            }
        }

        return new() { Scheme = scheme, Bucket = names[0], Path = string.Join('/', names[1..]), Options = options.ToImmutable() };
    }

    private static string CheckOption(string name, string value) => name switch
    {
        "endpoint" => Uri.TryCreate(value, UriKind.Absolute, out var url)
            && url is { Scheme: "http" or "https", UserInfo: "", Query: "", Fragment: "" }
            ? value
            : throw new FormatException("its endpoint must be a URL such as https://host:9000, without credentials or a query"),
        "path-style" =>
            value is "true" or "false" ? value : throw new FormatException($"its option {name} must be true or false"),
        "part-mib" => int.TryParse(value, CultureInfo.InvariantCulture, out var size) && size is >= 5 and <= 1024
            ? value
            : throw new FormatException($"its option {name} must be a number from 5 to 1024"),
        _ => value.Length > 0 && value.All(IsNameCharacter) ? value : throw new FormatException($"its {name} is not a name"),
    };

    private static bool IsNameCharacter(char character) => char.IsAsciiLetterOrDigit(character) || character is '-' or '.' or '_';
}
