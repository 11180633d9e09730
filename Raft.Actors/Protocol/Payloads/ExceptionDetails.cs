using System.Collections;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using Raft.Actors.Serialization.Json;

namespace Raft.Actors.Protocol.Payloads;

/// <summary>The parts of an application's exception that reach the caller besides its type's name and its message.</summary>
/// <param name="Bases">The names of its base types outside of .NET, the nearest first.</param>
/// <param name="Properties">The public properties that those types declare, if they have simple values.</param>
internal sealed record ExceptionDetails(string[] Bases, Dictionary<string, JsonElement> Properties)
{
    /// <summary>The maximum length of the JSON, which is ASCII.</summary>
    public const int MaxLength = 2000;

    private static readonly JsonSerializerOptions Options = new()
    {
        // A release may renumber an enum.
        Converters = { new JsonStringEnumConverter() },
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
    };

    /// <summary>Returns the application's exception if a lazy result has thrown it while it was serialized.</summary>
    public static Exception Unwrap(Exception exception)
    {
        var isWrapper = exception is PayloadException or NotSupportedException { InnerException: PayloadException };
        for (var cause = exception; isWrapper && cause is not null; cause = cause.InnerException)
        {
            if (IsApplicationType(cause.GetType()))
            {
                return cause;
            }
        }

        return exception;
    }

    /// <summary>Returns the JSON, without the largest properties if it would be too long; null if it says nothing.</summary>
    public static string? Serialize(Exception exception)
    {
        var details = new ExceptionDetails([.. BaseNamesOf(exception.GetType())], ReadProperties(exception));
        var json = JsonSerializer.Serialize(details, Options);
        while (json.Length > MaxLength && details.Properties.Count > 0)
        {
            details.Properties.Remove(details.Properties.MaxBy(static property => property.Value.GetRawText().Length).Key);
            json = JsonSerializer.Serialize(details, Options);
        }

        return json.Length > MaxLength || details is { Bases: [], Properties.Count: 0 } ? null : json;
    }

    public static ExceptionDetails Parse(string? json) =>
        JsonSerializer.Deserialize<ExceptionDetails>(json ?? "null", Options) ?? new([], []);

    public static T? Convert<T>(JsonElement value) => value.Deserialize<T>(Options);

    public static string NameOf(Type type) => type.ToString();

    public static IEnumerable<string> BaseNamesOf(Type type) =>
        ValueModel.LevelsOf(type).Skip(1).Where(IsApplicationType).Select(NameOf);

    private static bool IsApplicationType(Type type) =>
        type.Assembly != typeof(ExceptionDetails).Assembly && !JsonContract.IsFrameworkType(type);

    private static Dictionary<string, JsonElement> ReadProperties(Exception exception)
    {
        var values = new Dictionary<string, JsonElement>(StringComparer.Ordinal);
        foreach (var property in exception.GetType().GetProperties(BindingFlags.Instance | BindingFlags.Public))
        {
            if (property.GetGetMethod() is { } getter
                && IsApplicationType(getter.GetBaseDefinition().DeclaringType!)
                && IsSimple(property.PropertyType)
                && TryRead(property, exception) is { } value)
            {
                values.TryAdd(property.Name, value);
            }
        }

        return values;
    }

    // Any other object may hold a whole row or a service, which the handler never meant to send.
    private static bool IsSimple(Type type) => type switch
    {
        { IsArray: true } => IsSimple(type.GetElementType()!),
        { IsGenericType: true } => JsonContract.IsFrameworkType(type)
            && (type.IsAssignableTo(typeof(IEnumerable)) || Nullable.GetUnderlyingType(type) is not null)
            && Array.TrueForAll(type.GenericTypeArguments, IsSimple),
        _ => type.IsEnum || type.IsPrimitive || type == typeof(string) || JsonContract.SimpleTypes.Contains(type),
    };

    private static JsonElement? TryRead(PropertyInfo property, Exception exception)
    {
        try
        {
            // A lazy sequence may be endless. This stream cannot grow, so it throws once the value is too long.
            var buffer = new byte[MaxLength];
            using var stream = new MemoryStream(buffer);
            JsonSerializer.Serialize(stream, property.GetValue(exception), property.PropertyType, Options);
            return JsonElement.Parse(new ReadOnlySpan<byte>(buffer, 0, (int)stream.Position));
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            // The handler's own failure must still be reported. A caller that asks for this property is told that it is missing.
            return null;
        }
    }
}
