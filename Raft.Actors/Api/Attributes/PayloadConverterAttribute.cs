using System.Text.Json.Serialization;

namespace Raft;

/// <summary>
/// Registers a System.Text.Json converter for every command, query, result, typed state and dictionary
/// value of the process. The application's own JSON is not affected.
/// </summary>
/// <remarks>
/// Put the attribute in the assembly that declares your commands or your state, because only loaded assemblies are searched. A
/// <see cref="JsonConverterAttribute"/> on a property takes precedence. Two converters for one type are an error.
/// </remarks>
/// <param name="converter">
/// A <see cref="JsonConverter{T}"/> or a <see cref="JsonConverterFactory"/> with a parameterless constructor. It must be
/// thread-safe, must not block, and must keep reading what earlier releases wrote.
/// </param>
/// <example>
/// <code>
/// [assembly: PayloadConverter(typeof(IPAddressConverter))]
/// </code>
/// </example>
[AttributeUsage(AttributeTargets.Assembly, AllowMultiple = true)]
public sealed class PayloadConverterAttribute(Type converter) : Attribute
{
    /// <summary>The type of the converter.</summary>
    public Type Converter { get; } = converter;
}
